// run-1 is the folder of a cluster of one under `kontiki run` of 0.12, with its continuous backup. It has had a batch of
// several parts, and its file has shrunk since.

import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Launchers } from '../../library/run/launchers.ts';
import { hasSqlite } from '../../support/requirements.ts';
import { unpack } from '../../support/stored/archive.ts';

test.runIf(hasSqlite()).each([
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
  expect(readdirSync(`${member.file}.kontiki`).filter(name => /^found/.test(name))).toEqual([]);
});
