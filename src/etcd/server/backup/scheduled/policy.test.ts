import { expect, test } from 'vitest';
import { BackupFailures } from '../../../../core/replica/backup-policy.ts';
import { systemCalendar } from '../../../../shared/coordination/system-calendar.ts';
import { type BackupRecord, NO_BACKUP } from '../../formats/backup-record.ts';
import { BackupPolicy, CLAIM_EXPIRY_MS, type Role } from './policy.ts';
import { backupTimes } from './times.ts';

const HOUR = 3_600_000;
const hourly = backupTimes({ kind: 'interval', ms: HOUR }, systemCalendar);
const at = (ms: number, skew = 0) => ({ wall: ms + skew, monotonic: ms });
const madeAt = (time: number, member = 2): BackupRecord => ({
  sequence: 2,
  claimedBy: 0,
  last: { member, time, revision: 1 },
});

function claimsAt(record: BackupRecord, role: Role, times: readonly number[]): boolean[] {
  const policy = new BackupPolicy(1, hourly);
  return times.map(ms => policy.shouldClaim(record, role, at(ms)));
}

test('the first backup is due at once, and a follower claims it before the leader', () => {
  expect(claimsAt(NO_BACKUP, 'follower', [0])).toEqual([true]);
  expect(claimsAt(NO_BACKUP, 'leader', [0, 1000])).toEqual([false, true]);
  expect(claimsAt(NO_BACKUP, 'no leader', [0, HOUR])).toEqual([false, false]);
});

test('a restarted member keeps the schedule, and makes up for a missed backup', () => {
  expect(claimsAt(madeAt(HOUR + 5), 'follower', [2 * HOUR - 1, 2 * HOUR])).toEqual([false, true]);
  expect(claimsAt(madeAt(HOUR), 'follower', [9.5 * HOUR])).toEqual([true]);
});

test("another member's claim is taken over only after it has expired under a leader", () => {
  const policy = new BackupPolicy(1, hourly);
  const claim = (sequence: number, role: Role, expiries: number) =>
    policy.shouldClaim(
      { sequence, claimedBy: 2, last: null },
      role,
      at(expiries * CLAIM_EXPIRY_MS),
    );
  expect(claim(1, 'follower', 0)).toBe(false);
  expect(claim(2, 'follower', 1)).toBe(false);
  expect(claim(2, 'no leader', 3)).toBe(false);
  expect(claim(2, 'follower', 3.5)).toBe(false);
  expect(claim(2, 'follower', 4)).toBe(true);
  expect(claimsAt({ sequence: 1, claimedBy: 1, last: null }, 'follower', [0])).toEqual([true]);
});

test('a member that fails backs off, but not past the next scheduled time', () => {
  const policy = new BackupPolicy(1, hourly);
  const failures = new BackupFailures(hourly);
  const tries: number[] = [];
  for (let ms = 0; ms < HOUR + 60_000; ms += 1000) {
    if (!policy.shouldClaim(NO_BACKUP, 'follower', at(ms))) continue;
    tries.push(ms / 1000);
    policy.pause(failures.add('full', undefined, ms), at(ms));
  }
  expect(tries).toEqual([0, 5, 15, 35, 75, 155, 315, 635, 1235, 1835, 2435, 3035, 3601]);
});

test.each([0, 5000, 0.7 * HOUR, 10_000 * HOUR])(
  'clocks that differ by %d ms neither stop nor multiply the backups',
  skew => {
    const members = [1, 2].map(id => ({ id, policy: new BackupPolicy(id, hourly) }));
    let record = NO_BACKUP;
    for (let ms = 0; ms < 10 * HOUR; ms += 10_000) {
      for (const { id, policy } of members) {
        const now = at(ms, id === 2 ? skew : 0);
        if (policy.shouldClaim(record, 'follower', now))
          record = { ...madeAt(now.wall, id), sequence: record.sequence + 1 };
      }
    }
    expect(record.sequence).toBeGreaterThanOrEqual(10);
    expect(record.sequence).toBeLessThanOrEqual(skew < HOUR ? 11 : 31);
  },
);

test('a cron expression is read in its time zone', () => {
  const times = backupTimes(
    { kind: 'cron', expression: '0 3 * * *', timeZone: 'Asia/Tokyo' },
    systemCalendar,
  );
  expect(times(Date.parse('2026-01-01T00:00Z'))).toBe(Date.parse('2026-01-01T18:00Z'));
});
