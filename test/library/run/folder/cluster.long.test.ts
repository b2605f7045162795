// `kontiki run --dir` in real processes.

import { randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, test } from 'vitest';
import { Authority, hasOpenssl } from '../../../support/certificates.ts';
import { IS_PROOF } from '../../../support/proof.ts';
import { inFolder } from '../../../support/stored/run-data.ts';
import {
  dirOf,
  kontiki,
  Launchers,
  type Member,
  type Start,
  until,
  withDir,
} from '../launchers.ts';

/** Runs in the application, in which `at` gives a path of its folder. */
const inApplication = (member: Member, code: string) => member.call('eval', inFolder(code));
const read = (member: Member, name: string) =>
  inApplication(
    member,
    `return fs.existsSync(at('${name}')) && fs.readFileSync(at('${name}'), 'utf8')`,
  );

function put(folder: string, files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(join(folder, name, '..'), { recursive: true });
    fs.writeFileSync(join(folder, name), text);
  }
}

describe.runIf(process.platform === 'linux')('kontiki run --dir', { timeout: 180_000 }, () => {
  test('begins with one folder, and keeps it through a failover, an export, a replacement and a restore', async () => {
    await using cluster = await Launchers.create(3, member => ({
      ...withDir(member),
      env: { KONTIKI_BACKUP: join(cluster.folder, 'backups') },
    }));
    const backups = join(cluster.folder, 'backups');
    fs.mkdirSync(backups);
    put(dirOf(cluster.members[1]!), { key: 'secret', 'uploads/old': 'old' });
    await cluster.startAll();
    const first = await cluster.active();
    await first.call('add', 'a');
    await inApplication(
      first,
      `fs.renameSync(at('uploads'), at('media')); fs.writeFileSync(at('media/new'), 'new')`,
    );
    const [standby] = cluster.others(first);
    // Rule `folder-limits`.
    await until(
      () => fs.existsSync(join(dirOf(standby), 'key')),
      () => standby.log,
    );
    expect(() => fs.writeFileSync(join(dirOf(standby), 'key'), '')).toThrow('EISDIR');
    await first.stop('SIGKILL');
    const second = await cluster.active();
    const state = async () => [
      await second.call('get', 'a'),
      ...(await Promise.all(
        ['key', 'media/old', 'media/new', 'uploads/old'].map(name => read(second, name)),
      )),
    ];
    const right = [1, 'secret', 'old', 'new', false];
    expect(await state()).toEqual(right);
    expect((await second.admin(['sql', 'SELECT value FROM counters'])).out).toContain('1');

    const time = new Date().toISOString();
    const exported = join(cluster.folder, 'exported');
    await second.call('add', 'a');
    await inApplication(second, `fs.rmSync(at('media'), { recursive: true })`);
    let last = '';
    const exports = async () =>
      (last = (await kontiki(['backup', 'export', backups, time, exported])).out).includes('wrote');
    await until(exports, () => last);
    expect((await second.admin(['replace', join(exported, 'data.db')])).out).toContain(
      'is a whole folder',
    );
    const { out } = await second.admin(['replace', exported, '--output', 'json']);
    expect(await state()).toEqual(right);
    expect(fs.readdirSync(JSON.parse(out).previous).sort()).toEqual(['data.db', 'key']);

    await cluster.stopAll();
    for (const member of cluster.members)
      for (const end of ['', '.kontiki']) fs.rmSync(dirOf(member) + end, { recursive: true });
    await cluster.startAll();
    expect(await state()).toEqual(right);
  });

  if (IS_PROOF)
    test.runIf(hasOpenssl())(
      'grows from one node with certificates, and keeps the folder on a new member alone',
      async () => {
        await using cluster = await Launchers.create(3, withDir);
        const [first, ...added] = cluster.members as [Member, Member, Member];
        const authority = new Authority(cluster.folder);
        const { certFile, keyFile } = authority.issue('member', ['127.0.0.1']);
        const among = (...members: Member[]): Start => ({
          env: {
            KONTIKI_PEER_CERT_FILE: certFile,
            KONTIKI_PEER_KEY_FILE: keyFile,
            KONTIKI_PEER_TRUSTED_CA_FILE: authority.certFile,
            KONTIKI_PEERS: members.map(({ name }) => name).join(),
          },
        });
        // More than the log keeps, so the new members need a snapshot.
        const large = randomBytes(15_000_000).toString('hex');
        put(dirOf(first), { large });
        await first.start(among(first)).ready();
        await first.call('add', 'a');
        for (const member of added) member.start(among(...cluster.members));
        await first.stop();
        first.start(among(...cluster.members));
        await Promise.all(cluster.members.map(member => member.ready()));
        await inApplication(added[0], `fs.writeFileSync(at('new'), 'new')`);
        expect(added[0].log).toContain("received the leader's snapshot");

        const [last] = added;
        const shrunk = await last.admin(['member', 'scale-down', '--keep', last.name]);
        expect(shrunk).toMatchObject({ code: 0 });
        await Promise.all(cluster.others(last).map(member => member.stop()));
        expect([await last.call('get', 'a'), await read(last, 'new')]).toEqual([1, 'new']);
        await last.stop();
        expect(fs.readFileSync(join(dirOf(last), 'large'), 'utf8') === large).toBe(true);
      },
    );

  test('rule data-kind: a cluster with one file refuses --dir, and moves to a folder as "From one file to a folder" says', async () => {
    const env = { KONTIKI_SECRET: 'a-secret-of-the-tests-with-enough-characters' };
    await using cluster = await Launchers.start(3, () => ({ dataDir: null, env }));
    const source = await cluster.active();
    const [one, two] = cluster.others(source);
    await source.call('add', 'a');
    await one.stop();
    expect([await one.start(withDir(one)).exited, one.log]).toEqual([
      1,
      expect.stringMatching(/with --file-only.*another application, create the empty folder/),
    ]);
    expect(fs.readdirSync(one.folder)).toEqual(['data.db.kontiki']);
    const moved = (member: Member, name?: string): Member =>
      member.start({
        ...withDir(member),
        dataDir: join(member.folder, 'app-node'),
        env: { KONTIKI_NAME: name },
      });
    // With the old name, the empty node would replace this member in the running cluster.
    for (const name of [undefined, 'app-folder']) {
      expect([await moved(one, name).exited, one.log]).toEqual([
        64,
        expect.stringMatching(/that cluster still runs.*stop all its nodes/),
      ]);
      expect(fs.existsSync(join(one.folder, 'app-node'))).toBe(false);
    }

    fs.mkdirSync(dirOf(source));
    const copy = `VACUUM INTO '${join(dirOf(source), 'data.db')}'`;
    expect(await source.admin(['sql', '--write', copy])).toMatchObject({ code: 0 });
    put(dirOf(source), { upload: 'kept' });
    await cluster.stopAll();
    for (const member of cluster.members) moved(member, 'app-folder');
    await Promise.all(cluster.members.map(member => member.ready()));
    await (await cluster.active()).stop('SIGKILL');
    const next = await cluster.active();
    expect([await next.call('add', 'a'), await read(next, 'upload')]).toEqual([2, 'kept']);

    // The way back.
    await cluster.stopAll('SIGKILL');
    for (const member of [one, two]) member.start();
    expect(await (await cluster.active()).call('get', 'a')).toBe(1);
  });

  test('rule data-kind: no application starts on an empty folder beside the launcher of its database', async () => {
    await using cluster = await Launchers.start(1);
    const [member] = cluster.members as [Member];
    await member.call('add', 'a');
    await member.stop();
    // The refusal lasts, although the first attempt creates the launcher's folder.
    for (let attempt = 1; attempt <= 2; attempt++)
      expect([await member.start(withDir(member)).exited, member.log]).toEqual([
        1,
        expect.stringContaining('this node would start empty'),
      ]);
    expect(cluster.starts).toHaveLength(1);
    fs.mkdirSync(dirOf(member), { recursive: true });
    fs.copyFileSync(member.file, join(dirOf(member), 'data.db'));
    await member.start(withDir(member)).ready();
    expect(await member.call('get', 'a')).toBe(1);
  });

  test('rules single-node and named-databases: a cluster of one follows a restore by the application, and adopts changes after its stop', async () => {
    await using cluster = await Launchers.start(1, withDir);
    const [member] = cluster.members as [Member];
    await member.call('add', 'a');
    await inApplication(
      member,
      `db.exec("VACUUM INTO '" + at('backup') + "'");
      db.exec("UPDATE counters SET value = 50");
      fs.mkdirSync(at('old'));
      for (const end of ['', '-shm', '-wal']) fs.renameSync(at('data.db' + end), at('old/data.db' + end));
      fs.renameSync(at('backup'), at('data.db'));
      db.close();
      db.open();
      db.exec('PRAGMA journal_mode = WAL')`,
    );
    const isFollowed = async () => {
      await member.call('add', 'polls');
      return fs.readdirSync(`/proc/${member.process.pid}/fd`).some(fd => {
        try {
          return (
            fs.readlinkSync(`/proc/${member.process.pid}/fd/${fd}`) ===
            join(dirOf(member), 'data.db-shm')
          );
        } catch {
          return false;
        }
      });
    };
    expect(await member.call('add', 'a')).toBe(2);
    await until(isFollowed, () => member.log);
    expect([await member.call('add', 'a'), cluster.starts.length]).toEqual([3, 1]);
    // As an application does that has closed its database.
    const rowsInCopy = () => {
      fs.copyFileSync(join(dirOf(member), 'data.db'), join(member.folder, 'copy.db'));
      using copy = new DatabaseSync(join(member.folder, 'copy.db'));
      return copy.prepare("SELECT value FROM counters WHERE name = 'a'").get()!['value'];
    };
    await expect.poll(rowsInCopy, { timeout: 60_000 }).toBe(3);
    await member.stop('SIGKILL');
    expect(await (await member.start().ready()).call('get', 'a')).toBe(3);

    await member.stop();
    {
      using db = new DatabaseSync(join(dirOf(member), 'data.db'));
      db.exec("UPDATE counters SET value = value + 10 WHERE name = 'a'");
    }
    put(dirOf(member), { theme: 'dark' });
    await member.start().ready();
    expect([await member.call('get', 'a'), await read(member, 'theme')]).toEqual([13, 'dark']);
  });

  test('rule open-files: refuses a database outside the folder unless it is ignored', async () => {
    await using cluster = await Launchers.create(1, member => ({ ...withDir(member), file: null }));
    const [member] = cluster.members as [Member];
    const env = { DB: join(member.folder, 'outside.db') };
    await member.start({ env }).logs(/outside\.db for writing, which is outside --dir/);
    await member.stop();
    await member.start({ env, flags: ['--ignore', env.DB] }).ready();
  });
});
