import { describe, expect, test } from 'vitest';
import type { StoredBackup } from '../members/start/choose-backup.ts';
import { misdatedFirst, nextMarker, obsoleteMarkers, sequenceOf } from './backup-order.ts';
import { BackupFailures, expiredBackups, isBackupDue } from './backup-policy.ts';

const sequence = (files: string[]) => sequenceOf(files, name => !name.startsWith('.'));

/** Stores backups of these names in turn, and keeps three. Returns the files. */
function stored(names: string): string[] {
  let files = ['.order-v1+gone+z+000000001'];
  for (const [i, name] of [...names].entries()) {
    files.push(name, nextMarker(sequence(files), name) ?? '.other');
    const expired = expiredBackups([...sequence(files).keys()], name, 3);
    const removed = [...expired, ...obsoleteMarkers(sequence(files), expired)];
    files = files.filter(file => !removed.includes(file));
    expect([...sequence(files).keys()].join('')).toBe(names.slice(0, i + 1).slice(-3));
  }
  return files.slice(1).filter(file => file !== '.other');
}

describe('the newest backups are kept', () => {
  test.each(['abcde', 'azbcd', 'zyxwvutsrqponabc', 'cadbefg'])(
    'whatever their dates, and need no marker once those are in order: %s',
    names => {
      expect(stored(names)).toEqual([...names.slice(-3)]);
    },
  );

  test('with only their own markers, in the stored form', () => {
    expect(stored('edcba').filter(file => file.length > 1)).toEqual(
      ['c', 'b', 'a'].map((name, i) => `.order-v1+${name}+e+00000000${i + 2}`),
    );
  });

  test('and so is the verified one, with all after it', () => {
    expect(['a', 'b', 'x'].map(verified => expiredBackups([...'abcd'], verified, 1))).toEqual([
      [],
      ['a'],
      [],
    ]);
  });
});

test.each<[string, object, object, boolean]>([
  ['a later position', { position: 6 }, {}, true],
  ['the same position at a later index', { lineage: { index: 6 } }, {}, true],
  ['the same state', {}, {}, false],
  ['an earlier position', { position: 4, lineage: { index: 6 } }, {}, false],
  ['another cluster', { position: 6, cluster: 2 }, {}, false],
  ['another future date', { position: 6, time: 90_000 }, {}, false],
  ['a later position, within the skew of clocks', { position: 6 }, { time: 61_000 }, false],
])('a backup from the future gives way only to a later state: %s', (_, other, future, givesWay) => {
  const usual = { cluster: 1, position: 5, time: 1000, lineage: { index: 5 } };
  const backups = [
    { ...usual, ...other },
    { ...usual, time: 61_001, ...future },
  ] as StoredBackup[];
  expect(misdatedFirst(backups, 1000)).toEqual(givesWay ? backups.toReversed() : backups);
});

test('a backup from the future stays after the earlier states of its cluster', () => {
  const at = (position: number, time: number) => ({
    id: '',
    cluster: 1,
    lineage: null,
    position,
    time,
  });
  const first = at(1, 1);
  const future = at(2, 1e9);
  const last = at(3, 3);
  expect(misdatedFirst([first, last, future], 1000)).toEqual([first, future, last]);
});

test.each([
  [100_000, 100_000],
  [10_000, 60_000],
])(
  'with a period of %d ms, a backup is due after it, or if the last is %d ms ahead',
  (period, ahead) => {
    const isDue = (offset: number) => isBackupDue(1e6 + offset, 1e6, time => time + period);
    expect([-period, 1 - period, ahead, ahead + 1].map(isDue)).toEqual([true, false, false, true]);
  },
);

test('retries slow down to ten minutes, but come just after the next scheduled time', () => {
  const failures = new BackupFailures(time => (time === 0 ? 1e9 : time + 7000));
  const pauses = Array.from({ length: 9 }, () => failures.add('full', 1, 0) / 1000);
  expect(pauses).toEqual([5, 10, 20, 40, 80, 160, 320, 600, 600]);
  expect(failures.add('full', 1, 500)).toBe(8000);
  failures.succeeded();
  expect([failures.add('full', 1, 0), failures.count]).toEqual([5000, 11]);
});

test('a failure is reported while a backup is due, and no member has made one', () => {
  const failures = new BackupFailures(time => time + 7000);
  expect(failures.current(undefined, () => true)).toBeNull();
  failures.add('full', 1, 0);
  expect(failures.current(1, () => true)).toBe('full');
  expect([failures.current(2, () => true), failures.current(1, () => false)]).toEqual([null, null]);
});
