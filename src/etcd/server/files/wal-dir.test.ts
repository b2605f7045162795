import { cpSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { suiteDirectory } from '../../../../test/support/directories.ts';
import { systemHost } from '../../../core/base/system-host.ts';
import { recoverData } from '../startup/recover.ts';
import { systemServerHost } from '../system-host.ts';
import { copiedLog, placeLog, useCopiedLog, walDirOf } from './wal-dir.ts';

const root = suiteDirectory();
const place = (name: string) => placeLog(systemHost, join(root, name, 'member'), join(root, 'wal'));

test('a copy of a data directory gets the log only when the original has left its place', async () => {
  place('first');
  writeFileSync(join(root, 'first/member/identity'), '');
  cpSync(join(root, 'first'), join(root, 'copy'), { recursive: true });
  expect(() => place('copy')).toThrow('is a copy of');
  const settings = { proof: {}, acceptSecondCluster: true };
  await expect(
    recoverData(systemServerHost, join(root, 'copy'), settings, () => true),
  ).rejects.toThrow('is a copy of');
  expect(place('first')).toBeNull();
  renameSync(join(root, 'first'), join(root, 'aside'));
  expect(place('copy')).toBeNull();
  expect(() => place('aside')).toThrow('is a copy of');
});

test('the error for a lost log does not advise emptying the last copy', () => {
  place('lost');
  rmSync(realpathSync(join(root, 'lost/member/log')), { recursive: true });
  expect(() => place('lost')).toThrow(
    /--auto-repair does not.*majority.*no such majority.*keep --data-dir.*kontiki recover/,
  );
});

test.each([true, false])('a log moves to its copy (original deleted: %s)', isDeleted => {
  const [member, old, next] = ['member', 'old', 'next'].map(name =>
    join(root, `moves-${isDeleted}`, name),
  ) as [string, string, string];
  const segment = join(member, 'log', '0000000001.log');
  placeLog(systemHost, member, old);
  writeFileSync(segment, 'one');
  expect(() => placeLog(systemHost, member, next)).toThrow(/copy kontiki-log-\w+ into the new/);
  cpSync(old, next, { recursive: true });
  const copy = copiedLog(systemHost, member, next)!;
  writeFileSync(segment, 'two');
  expect(() => useCopiedLog(systemHost, member, copy)).toThrow('differs from the log');
  cpSync(old, next, { recursive: true });
  if (isDeleted) rmSync(old, { recursive: true });
  useCopiedLog(systemHost, member, copy);
  expect(dirname(realpathSync(join(member, 'log')))).toBe(realpathSync(next));
  expect(readFileSync(segment, 'utf8')).toBe('two');
  expect(copiedLog(systemHost, member, next)).toBeNull();
  expect(placeLog(systemHost, member, next)).toBeNull();
  rmSync(next, { recursive: true });
  expect(copiedLog(systemHost, member, old)).toBeNull();
});

test.each([
  ['data/member/wal', ''],
  ['./data/member/', ''],
  ['data/member-wal', 'data/member-wal'],
])('--wal-dir %s counts as %j', (walDir, meant) => {
  expect(walDirOf(systemHost, { dataDir: 'data', walDir })).toBe(meant);
});
