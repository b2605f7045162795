import { expect, test } from 'vitest';
import { LockTable } from '../locks/lock-table.ts';
import { RollCalls } from './roll-calls.ts';
import { ScheduleTable } from './schedule-table.ts';
import type { Workers } from './workers.ts';

/** The time of the first roll call among two new workers; `termAt` is null while another node leads. */
function firstRollCall(termAt: (now: number) => number | null): number | null {
  const table = new ScheduleTable();
  for (const node of [1, 2])
    (table.workers as Workers).add({ node, session: 1, host: 'h', runsMax: null });
  const calls = new RollCalls(table, new LockTable());
  let first: number | null = null;
  for (let now = 0; now < 60_000; now += 100) {
    const term = termAt(now);
    const propose = () => void (first ??= now);
    if (term !== null) calls.check({ isLeader: true, term, propose }, now);
  }
  return first;
}

test('a roll call follows after five seconds, even if the leader changes more often', () => {
  expect(firstRollCall(() => 1)).toBe(5000);
  expect(firstRollCall(now => (now % 4000 < 2000 ? 1 + Math.floor(now / 2000) : null))).toBe(5000);
});

test('after an outage the workers get a second to answer', () => {
  expect(firstRollCall(now => (now < 1000 ? 1 : now < 30_000 ? null : 2))).toBe(31_000);
});
