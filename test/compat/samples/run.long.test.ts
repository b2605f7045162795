// What released builds of `kontiki run` have stored opens whole.

import {
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Launchers, type Member } from '../../library/run/launchers.ts';
import { sampledInCi } from '../../support/proof.ts';
import { unpack } from '../../support/stored/archive.ts';
import { PEER_PORTS, RUN_CONTENTS } from '../../support/stored/run-data.ts';
import { RELEASES_WITH_RUN, Sample, sampleFile } from '../../support/stored/samples.ts';

function expectNothingSetAside({ file }: Member): void {
  expect(readdirSync(`${file}.kontiki`).filter(name => /^found/.test(name))).toEqual([]);
}

async function expectContents(member: Member): Promise<void> {
  for (const [query, rows] of Object.entries(RUN_CONTENTS))
    expect(await member.call('sql', query)).toEqual(rows);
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

  test.each([
    ['stays at its earlier path', false],
    ['is moved into the folder', true],
  ])('a cluster of one gains a folder, while its file %s', async (_, isMoved) => {
    await using cluster = await Launchers.create(1);
    const member = cluster.members[0]!;
    unpack(sampleFile(release, 'run-one'), member.folder);
    const [dir, file] = [join(member.folder, 'app'), join(member.folder, 'app/data.db')];
    mkdirSync(dir);
    writeFileSync(join(dir, 'count'), '7');
    if (isMoved) renameSync(member.file, file);
    await cluster.startAll({ dir, file });
    await expectContents(member);
    expect(await member.call('add', 'renamed')).toBe(8);
  });

  test('empty members with a folder restore the backup of a single file', async () => {
    using backup = new Sample(release, 'run-backup');
    const start = ({ folder }: Member) => ({
      ...{ dir: join(folder, 'app'), file: join(folder, 'app/db/data.db') },
      flags: ['--backup', backup.directory, '--files-from', `127.0.0.1:${PEER_PORTS[1]}`],
    });
    await using cluster = await Launchers.create(3, start, PEER_PORTS);
    await cluster.startAll();
    await expectContents(await cluster.active());
  });

  test('empty members restore the backup, and its log across a failover', async () => {
    using backup = new Sample(release, 'run-backup');
    await using cluster = await Launchers.create(3, undefined, PEER_PORTS);
    await cluster.startAll({ flags: ['--backup', backup.directory] });
    const member = await cluster.active();
    await expectContents(member);
    expect(await member.call('add', 'a')).toBe(1);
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
