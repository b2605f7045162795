import { expect, test } from 'vitest';
import { CompactionSchedule } from './auto-compaction.ts';

const HOUR_MS = 3_600_000;

/** One revision a second; what is compacted when, in minutes, with the age of it. */
function compactions(limit: CompactionSchedule, hours: number): string[] {
  const told: string[] = [];
  for (let now = 0; now <= hours * HOUR_MS; now += limit.pollMs) {
    const revision = limit.poll(now, now / 1000);
    if (revision > 0) told.push(`${now / 60_000}: ${(now / 1000 - revision) / 60}`);
  }
  return told;
}

test('history of the last hours stays, and what is older goes every hour', () => {
  const limit = new CompactionSchedule({ kind: 'time', ms: 3 * HOUR_MS }, 0);
  expect(compactions(limit, 6)).toEqual(['240: 180', '300: 180', '360: 180']);
});

test('history of the last minutes is compacted as often', () => {
  const limit = new CompactionSchedule({ kind: 'time', ms: 600_000 }, 0);
  expect(compactions(limit, 0.5)).toEqual(['20: 10', '30: 10']);
});

test('so many revisions stay, and no more go than there are', () => {
  const limit = new CompactionSchedule({ kind: 'revisions', count: 1000 }, 0);
  expect([999, 1000, 5000].map((revision, i) => limit.poll(i * 300_000, revision))).toEqual([
    0, 0, 4000,
  ]);
});

test('a timer that is a little early costs no compaction', () => {
  const limit = new CompactionSchedule({ kind: 'revisions', count: 0 }, 0);
  let compactions = 0;
  for (let now = 0, revision = 1; now <= HOUR_MS; now += limit.pollMs - 0.5, revision++) {
    if (limit.poll(now, revision) > 0) compactions += 1;
  }
  expect(compactions).toBeGreaterThanOrEqual(10);
});

test('years of history are remembered by few notes', () => {
  const limit = new CompactionSchedule({ kind: 'time', ms: 24 * 365 * HOUR_MS }, 0);
  expect((24 * 365 * HOUR_MS) / limit.pollMs).toBeLessThanOrEqual(1000);
});
