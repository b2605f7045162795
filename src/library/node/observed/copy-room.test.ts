import { expect, test } from 'vitest';
import { CopyRoom } from './copy-room.ts';

const GIB = 2 ** 30;

function warningOf(room: CopyRoom, database: number, { other = 0, hasPeers = true, now = 0 } = {}) {
  const volume = { totalBytes: 10 * GIB, freeBytes: (10 - database - other) * GIB };
  return room.problems(
    { ...volume, databaseBytes: database * GIB, snapshotBytes: 0 },
    hasPeers,
    now,
  )[0]?.detail;
}

test('a member needs room for two copies, and a single node for one', () => {
  const room = new CopyRoom();
  expect(warningOf(room, 3)).toBeUndefined();
  expect(warningOf(room, 4)).toMatch(/replace a member.*2112.0 MiB more/);
  expect(warningOf(room, 4, { hasPeers: false })).toBeUndefined();
  expect(warningOf(room, 5, { hasPeers: false })).toContain('make a backup');
});

test('a backup in progress causes no warning, but files that stay do', () => {
  const room = new CopyRoom();
  warningOf(room, 3);
  expect(warningOf(room, 3, { other: 3, now: 60_000 })).toBeUndefined();
  expect(warningOf(room, 3, { other: 3, now: 1_000_000 })).toContain('no room');
  expect(warningOf(room, 3, { now: 1_001_000 })).toBeUndefined();
});
