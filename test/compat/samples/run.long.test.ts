// What released builds of `kontiki run` have stored opens whole.

import { existsSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { dirOf, Launchers, type Member, type Start, withDir } from '../../library/run/launchers.ts';
import { IS_PROOF, sampledInCi } from '../../support/proof.ts';
import { unpack } from '../../support/stored/archive.ts';
import { PEER_PORTS, RUN_CONTENTS } from '../../support/stored/run-data.ts';
import {
  RELEASES_WITH_FOLDER,
  RELEASES_WITH_RUN,
  Sample,
  sampleFile,
} from '../../support/stored/samples.ts';

function expectNothingSetAside({ file }: Member): void {
  expect(readdirSync(`${file}.kontiki`).filter(name => /^found/.test(name))).toEqual([]);
}

async function expectContents(member: Member): Promise<void> {
  for (const [query, rows] of Object.entries(RUN_CONTENTS))
    expect(await member.call('sql', query)).toEqual(rows);
}

/** The database, and the files of FOLDER_WRITES. The member must be active. */
async function expectFolder(member: Member): Promise<void> {
  await expectContents(member);
  const at = (name: string): string => join(dirOf(member), name);
  expect(readdirSync(at('média')).sort()).toEqual(['empty', 'hard', 'large', 'soft']);
  expect(readFileSync(at('média/soft'), 'latin1')).toBe(`${'0123456789'.repeat(60_000)}end`);
  expect(statSync(at('média/hard'))).toMatchObject({
    mode: 0o100640,
    nlink: 2,
    mtime: new Date(1e12),
  });
  expect([readFileSync(at('key'), 'utf8'), existsSync(at('uploads'))]).toEqual(['secret', false]);
}

function launcherFolders({ folder }: Member): string[] {
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return paths.filter(path => path.endsWith('.kontiki'));
}

async function expectRefusal(member: Member, start: Start, step: string): Promise<void> {
  expect([await member.start(start).exited, member.log]).toEqual([
    expect.toSatisfy(code => code > 0),
    expect.stringContaining(step),
  ]);
}

/** One member restores for all, so only that member is refused. The others wait for it. */
async function expectRefusedRestore(
  cluster: Launchers,
  { directory }: Sample,
  start: (member: Member) => Start,
  step: string,
): Promise<void> {
  const stored = (): string[] => readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const before = stored();
  const ended = cluster.members.map(member =>
    member.start(start(member)).exited.then(code => [code, member.log]),
  );
  expect(await Promise.race(ended)).toEqual([1, expect.stringMatching(step)]);
  await cluster.stopAll();
  expect([cluster.starts, stored()]).toEqual([[], before]);
}

function restoring({ directory }: Sample): Promise<Launchers> {
  return Launchers.create(3, () => ({ dataDir: null, flags: ['--backup', directory] }), PEER_PORTS);
}

describe.each(RELEASES_WITH_RUN)('data that %s has stored', release => {
  test('three killed members start, also the one that lags, and survive a failover', async () => {
    await using cluster = await Launchers.create(3, undefined, PEER_PORTS);
    unpack(sampleFile(release, 'run-three'), cluster.folder);
    await cluster.startAll();
    const first = await cluster.active();
    await expectContents(first);
    expect(await first.call('add', 'a')).toBe(1);
    await first.stop();
    const second = await cluster.active(cluster.others(first));
    await expectContents(second);
    expect(await second.call('add', 'a')).toBe(2);
  });

  const starts = [
    ['its file and record', []],
    ['its data directory', ['data.db']],
  ] as const;
  // In CI, run-1 below has both.
  test.each(sampledInCi(starts, (_, i) => i === 0))(
    'a cluster of one starts from %s',
    async (_, lost) => {
      await using cluster = await Launchers.create(1);
      const member = cluster.members[0]!;
      unpack(sampleFile(release, 'run-one'), member.folder);
      for (const name of lost) rmSync(join(member.folder, name));
      await cluster.startAll();
      await expectContents(member);
      expect(await member.call('add', 'a')).toBe(1);
      expectNothingSetAside(member);
    },
  );

  if (IS_PROOF || release === RELEASES_WITH_RUN.at(-1))
    test('empty members restore the backup, and its log across a failover', async () => {
      using backup = new Sample(release, 'run-backup');
      await using cluster = await Launchers.create(3, undefined, PEER_PORTS);
      await cluster.startAll({ flags: ['--backup', backup.directory] });
      const member = await cluster.active();
      await expectContents(member);
      expect(await member.call('add', 'a')).toBe(1);
    });
});

describe.each(RELEASES_WITH_FOLDER)('a folder that %s has stored', release => {
  test('three killed members refuse --file-only, and start with --dir', async () => {
    await using cluster = await Launchers.create(3, undefined, PEER_PORTS);
    unpack(sampleFile(release, 'run-folder'), cluster.folder);
    const refused = async (member: Member, i: number): Promise<void> => {
      const file = i === 0 ? member.file : join(dirOf(member), 'data.db');
      await expectRefusal(member, { file, dataDir: null }, `start it with --dir ${dirOf(member)}`);
      expect(launcherFolders(member)).toEqual(['app.kontiki']);
    };
    await Promise.all(cluster.members.map(refused));
    await Promise.all(cluster.members.map(member => member.start(withDir(member)).ready()));
    await expectFolder(await cluster.active());
  });

  if (IS_PROOF)
    test('empty members that restore the backup refuse --file-only, write no backup, and then start with --dir', async () => {
      using backup = new Sample(release, 'run-folder-backup');
      await using cluster = await restoring(backup);
      const steps = 'backups of a cluster with a folder.*with --dir.*a new backup location';
      await expectRefusedRestore(cluster, backup, () => ({}), steps);
      await Promise.all(cluster.members.map(member => member.start(withDir(member)).ready()));
      await expectFolder(await cluster.active());
      expect(cluster.members.flatMap(launcherFolders)).toEqual(Array(3).fill('app.kontiki'));
    });
});

// Only 0.13 could move a running cluster from one file to a folder. The nodes' data is in the launchers' folders.
describe('a move that 0.13 has made or begun', () => {
  // The third member was killed before the move. The first has given its folder, whose `count` is 7.
  test('a member that lags from before the move joins with --dir, and can take over', async () => {
    await using cluster = await Launchers.create(3, withDir, PEER_PORTS);
    unpack(sampleFile('68ec00e', 'run-gained'), cluster.folder);
    const lagging = cluster.members[2]!;
    await lagging.start().logs('asks that cluster');
    await expect.poll(() => lagging.probe('live')).toBe(200);
    expect([await lagging.probe('ready'), await lagging.stop()]).toEqual([503, 0]);
    expect(launcherFolders(lagging)).toEqual(['data.db.kontiki']);
    await cluster.startAll();
    expect(launcherFolders(lagging)).toEqual(['app.kontiki']);
    const moved = () => lagging.admin(['transfer-leader', lagging.name]);
    await expect.poll(moved, { timeout: 60_000, interval: 500 }).toMatchObject({ code: 0 });
    await expectFolder(lagging);
    expect(await lagging.call('add', 'renamed')).toBe(8);
  });

  if (IS_PROOF)
    test('--dir restores the backup of that cluster, whose log has the move', async () => {
      using backup = new Sample('68ec00e', 'run-gained-backup');
      await using cluster = await restoring(backup);
      await Promise.all(cluster.members.map(member => member.start(withDir(member)).ready()));
      const active = await cluster.active();
      await expectFolder(active);
      expect(await active.call('get', 'renamed')).toBe(7);
    });

  // 0.13 has refused the first and the third member, and the second has waited for the folder. The third had its file in `app`.
  test('--file-only takes back the folders that were renamed halfway', async () => {
    await using cluster = await Launchers.create(3, () => ({ dataDir: null }), PEER_PORTS);
    unpack(sampleFile('68ec00e', 'run-halfway'), cluster.folder);
    const [first, second, third] = cluster.members as [Member, Member, Member];
    expect(cluster.members.flatMap(launcherFolders)).toEqual(Array(3).fill('app.kontiki'));
    const file = join(dirOf(third), 'data.db');
    await Promise.all([second.start().ready(), third.start({ file, env: { DB: file } }).ready()]);
    await expectRefusal(first, withDir(first), 'Start this node with --file-only');
    await expectContents(await first.start().ready());
    expect(cluster.members.flatMap(launcherFolders)).toEqual([
      'data.db.kontiki',
      'data.db.kontiki',
      'app/data.db.kontiki',
    ]);
    expect(await first.call('add', 'a')).toBe(1);
  });

  if (IS_PROOF)
    test('empty members that restore the backup of that cluster refuse --dir, write no backup, and then start with --file-only', async () => {
      using backup = new Sample('68ec00e', 'run-halfway-backup');
      await using cluster = await restoring(backup);
      const steps = 'backups of a cluster with one file.*with --file-only.*a new backup location';
      await expectRefusedRestore(cluster, backup, withDir, steps);
      await cluster.startAll();
      await expectContents(await cluster.active());
      expect(cluster.members.flatMap(launcherFolders)).toEqual(Array(3).fill('data.db.kontiki'));
    });
});

// run-1 is the folder of a cluster of one of 0.12, with its continuous backup. It has had a batch of several parts, and
// its file has shrunk since.
test.each([
  ['its file and record', []],
  ['its data directory', ['data.db', 'backups']],
  ['its backup', ['data.db', 'data.db.kontiki', 'node']],
])('a stored application starts from %s', async (_, lost: readonly string[]) => {
  await using cluster = await Launchers.create(1);
  const member = cluster.members[0]!;
  unpack(join(import.meta.dirname, 'run-1/library.tar.br'), member.folder);
  for (const name of lost) rmSync(join(member.folder, name), { recursive: true });
  const flags = lost.includes('node') ? ['--backup', 'backups'] : [];
  await cluster.startAll({ flags });
  expect(await member.call('add', 'a')).toBe(3);
  expect(await member.call('sql', 'PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
  expectNothingSetAside(member);
});

// run-2 is the node and the continuous backup of a cluster of one with --dir. The backup's log has binary commands.
test.each([
  ['its data directory', 'backups'],
  ['its backup', 'node'],
])('a stored folder starts from %s', async (_, lost) => {
  await using cluster = await Launchers.create(1);
  const member = cluster.members[0]!;
  unpack(join(import.meta.dirname, 'run-2/library.tar.br'), member.folder);
  rmSync(join(member.folder, lost), { recursive: true });
  const dir = join(member.folder, 'app');
  const flags = lost === 'node' ? ['--backup', 'backups'] : [];
  await cluster.startAll({ dir, file: join(dir, 'data.db'), flags });
  expect(await member.call('add', 'a')).toBe(3);
  const at = (name: string) => join(dir, 'média', name);
  expect(readdirSync(at('')).sort()).toEqual(['empty', 'hard', 'large', 'soft']);
  expect(readFileSync(at('soft'), 'latin1')).toBe(`${'0123456789'.repeat(60_000)}end`);
  expect(statSync(at('hard'))).toMatchObject({ mode: 0o100640, nlink: 2, mtime: new Date(1e12) });
});
