import { expect, test } from 'vitest';
import { CompactionSchedule } from './auto-compaction.ts';
import { decodeHistory, encodeHistory } from './compaction-history.ts';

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
  expect(compactions(limit, 6)).toEqual(['186: 180', '246: 180', '306: 180']);
});

test('history of the last minutes is compacted as often', () => {
  const limit = new CompactionSchedule({ kind: 'time', ms: 600_000 }, 0);
  expect(compactions(limit, 0.5)).toEqual(['11: 10', '21: 10']);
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

test('a server that restarts more often than its retention still compacts, and never too much', () => {
  const retention = { kind: 'time', ms: 24 * HOUR_MS } as const;
  let stored = '';
  let compacted = 0;
  for (let start = 0; start < 30 * HOUR_MS; start += HOUR_MS / 2) {
    const schedule = new CompactionSchedule(retention, start, decodeHistory(1, stored));
    for (let now = start; now < start + HOUR_MS / 2; now += schedule.pollMs) {
      compacted = Math.max(compacted, schedule.poll(now, now));
      expect(compacted).toBeLessThanOrEqual(Math.max(0, now - retention.ms));
    }
    stored = encodeHistory(1, schedule.history);
  }
  expect(compacted).toBeGreaterThan(4 * HOUR_MS);
});

test('a compaction that was due on a follower is made once it leads', () => {
  const schedule = new CompactionSchedule({ kind: 'time', ms: HOUR_MS }, 0);
  schedule.poll(0, 5, false);
  expect(schedule.poll(HOUR_MS, 6, false)).toBe(0);
  expect(schedule.poll(HOUR_MS + 1, 6, true)).toBe(5);
});

test('stored times are ignored if they are damaged, newer, or from another cluster', () => {
  const history = { sinceMs: 2, samples: [{ atMs: 3, revision: 44 }] };
  const text = encodeHistory(1, history);
  expect(decodeHistory(1, text)).toEqual(history);
  expect(decodeHistory(2, text)).toBeNull();
  for (const bad of [text.replace(',44', ',45'), text.slice(0, -1), text.replace(':1,', ':2,')])
    expect(decodeHistory(1, bad)).toBeNull();
});
