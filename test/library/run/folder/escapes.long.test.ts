// Set-ups in which a failover would lose data although the folder is replicated.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { inFolder } from '../../../support/stored/run-data.ts';
import { APP, dirOf, Launchers, type Member, until, withDir } from '../launchers.ts';

const inApplication = (member: Member, code: string) => member.call('eval', inFolder(code));

async function expectProblems(member: Member, ...names: string[]): Promise<void> {
  const found = async () => (await member.report())?.problems.map(({ name }) => name).sort();
  await expect.poll(found, { timeout: 60_000 }).toEqual(names);
}

describe.runIf(process.platform === 'linux')('kontiki run --dir', { timeout: 180_000 }, () => {
  test('rule named-databases: switches none of several databases to WAL, and follows one that the application switches', async () => {
    await using cluster = await Launchers.create(1, withDir);
    const [member] = cluster.members as [Member];
    const bank = join(dirOf(member), 'bank.db');
    const SET_UP = `ATTACH '${bank}' AS bank; CREATE TABLE IF NOT EXISTS bank.payments (cents)`;
    const start = (more: string) =>
      member.start({ flags: ['--file', bank], env: { SET_UP: `${SET_UP}; ${more}` } }).ready();
    const state = () =>
      inApplication(
        member,
        `return ['PRAGMA main.journal_mode', 'PRAGMA bank.journal_mode', 'SELECT sum(cents) FROM payments']
          .flatMap(sql => Object.values(db.prepare(sql).get()))`,
      );
    const pay = () => inApplication(member, `db.exec('INSERT INTO payments VALUES (1)')`);
    const isFollowed = () => {
      const folder = `/proc/${member.process.pid}/fd`;
      const shared = fs.statSync(`${bank}-shm`).ino;
      const inodeOf = (fd: string) => fs.statSync(join(folder, fd), { throwIfNoEntry: false })?.ino;
      return fs.readdirSync(folder).filter(fd => inodeOf(fd) === shared).length > 1;
    };

    await start('');
    await pay();
    const write = await member.admin(['sql', '--write', "INSERT INTO counters VALUES ('a', 7)"]);
    expect([write.code, await state()]).toEqual([0, ['delete', 'delete', 1]]);
    await inApplication(member, `db.exec('PRAGMA bank.journal_mode = WAL')`);
    await pay();
    await until(isFollowed, () => member.log);
    await pay();
    await member.stop('SIGKILL');

    // The way back from WAL, as for a file that an earlier release has switched.
    await start('PRAGMA bank.journal_mode = DELETE');
    await pay();
    expect([await member.call('get', 'a'), await state()]).toEqual([7, ['delete', 'delete', 4]]);
  });

  test('a first start is refused for a link or a stored path, which later are problems', async () => {
    await using cluster = await Launchers.create(2, member => ({
      ...withDir(member),
      file: null,
      env: { DB: ':memory:' },
    }));
    const [one, two] = cluster.members as [Member, Member];
    const disk = join(cluster.folder, 'disk');
    const link = join(dirOf(one), 'uploads');
    fs.mkdirSync(disk);
    fs.mkdirSync(dirOf(one));
    fs.symlinkSync(disk, link);
    // Each start does what this script says at that time.
    const script = join(cluster.folder, 'start.sh');
    fs.writeFileSync(script, `ln -s '${disk}/new' "$DATA/made"`);
    const command = ['sh', '-c', `. '${script}'; exec '${process.execPath}' '${APP}'`];
    const logs = (text: string) =>
      until(
        () => (one.log + two.log).includes(text),
        () => cluster.logs,
      );
    for (const member of cluster.members) member.start({ command });

    await logs(`outside --dir: uploads leads to ${disk}.`);
    fs.rmSync(link);
    await logs(`outside --dir: made leads to ${disk}/new.`);
    fs.writeFileSync(script, 'echo "$DATA/uploads" > "$DATA/settings"');
    await logs(`file settings contains ${cluster.folder}`);
    expect([await one.probe('ready'), await two.probe('ready')]).toEqual([503, 503]);
    fs.writeFileSync(script, '');

    const active = await cluster.active();
    await expectProblems(active, 'FOLDER_EMPTY');
    await inApplication(
      active,
      `fs.symlinkSync('${disk}', at('uploads')); fs.writeFileSync(at('settings'), at('uploads'))`,
    );
    await expectProblems(active, 'FOLDER_PATH_STORED', 'LINK_LEAVES_FOLDER');
    const replacement = join(cluster.folder, 'replacement');
    fs.cpSync(dirOf(active), replacement, { recursive: true });
    expect((await active.admin(['replace', replacement])).out).toMatch(
      /Nothing has changed: .* uploads leads to/s,
    );
    // Neither blocks a successor.
    await active.stop();
    await active.start({ command }).ready();
    const next = await cluster.active();
    expect(await inApplication(next, `return fs.readlinkSync(at('uploads'))`)).toBe(disk);
  });
});
