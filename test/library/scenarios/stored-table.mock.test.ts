import { expect, test, vi } from 'vitest';
import {
  type ScheduleCommand,
  UPSERT_RESULTS,
} from '../../../src/shared/coordination/schedules/commands.ts';
import { ScheduleTable } from '../../../src/shared/coordination/schedules/schedule-table.ts';
import { STORED_SCHEDULES } from '../../../src/shared/coordination/schedules/stored/image.ts';
import { oneOffExpression } from '../../../src/shared/coordination/schedules/stored/one-off.ts';
import { TimeQueue } from '../../../src/shared/coordination/schedules/time-queue.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';

vi.mock('../../../src/shared/coordination/schedules/stored/limits.ts', async original => ({
  ...(await original<object>()),
  STORED_MAX: 10,
  TOTAL_BYTES_MAX: 2000,
  FAILED_MAX: 2,
  HANDLER_RUNS_MAX: 1,
}));

const POLICIES = { timeZone: 'UTC', missed: 'run-once', crashed: 'run-again' } as const;
const apply = (table: ScheduleTable, command: ScheduleCommand) =>
  table.apply({ term: 1 }, command, () => true);

function upsert(name: string, at = 1, data = '1', handler = 'a'): ScheduleCommand {
  return {
    do: 'upsert',
    name,
    definition: { cron: oneOffExpression(at), ...POLICIES },
    stored: { handler, data },
  };
}

function imageOf(table: ScheduleTable): Map<string, Uint8Array> {
  const lines = [...(table.stored.lines() ?? [])].join('\n');
  const names = new Map<string, Uint8Array>([[STORED_SCHEDULES, new TextEncoder().encode(lines)]]);
  table.save(names);
  return names;
}

test('a full table refuses new and larger schedules until one is removed', () => {
  const table = new ScheduleTable();
  for (let i = 0; i < 10; i++) apply(table, upsert(`${i}`));
  expect(apply(table, upsert('new'))).toBe(UPSERT_RESULTS.tooMany);
  expect(apply(table, upsert('0', 1, '1'.repeat(600)))).toBe(UPSERT_RESULTS.stored);
  table.load(imageOf(table));
  expect(apply(table, upsert('1', 1, '1'.repeat(600)))).toBe(UPSERT_RESULTS.tooLarge);
  apply(table, { do: 'remove', name: '0' });
  expect(apply(table, upsert('new', 1, '1'.repeat(600)))).toBe(UPSERT_RESULTS.stored);
});

test('only the newest failed one-off jobs are kept', () => {
  const table = new ScheduleTable();
  for (const due of [2, 1, 3]) {
    const name = `${due}`;
    apply(table, upsert(name, due));
    apply(table, { do: 'due', name, term: 1, from: 0, until: 9, times: [due] });
    apply(table, { do: 'begin', name, token: 1, node: 1 });
    apply(table, { do: 'end', name, token: 1, due, end: 'failed' });
  }
  expect([...table.stored.all.keys()]).toEqual(['2', '3']);
});

test('a table that is loaded from a snapshot before each command stays equal to one that never is', () => {
  const chance = Prng.stream(1, 'commands');
  const kept = new ScheduleTable();
  const loaded = new ScheduleTable();
  const plain = (table: ScheduleTable) =>
    [...imageOf(table).values()].map(bytes => new TextDecoder().decode(bytes));
  for (let now = 1; now < 3000; now++) {
    const name = `${chance.below(12)}`;
    const node = 1 + chance.below(3);
    const { until: from = null, runs = [] } = kept.get(name) ?? {};
    const { token = 0, due = 0 } = runs[0] ?? {};
    const worker = { node, session: chance.below(2), host: 'h', runsMax: null };
    const command = chance.pick<ScheduleCommand>([
      upsert(name, now + chance.below(9), '1', chance.pick(['a', 'b'])),
      { do: 'due', name, term: 1, from, until: now, times: [] },
      { do: 'begin', name, token: now, node },
      { do: 'end', name, token, due, end: chance.pick(['done', 'failed', 'interrupted'] as const) },
      { do: chance.pick(['pause', 'resume', 'resume', 'remove'] as const), name },
      { do: 'handle', handlers: chance.pick([[], ['a'], ['b', 'a']]), ...worker },
      { do: chance.pick(['present', 'leave'] as const), ...worker },
    ]);
    loaded.load(imageOf(loaded));
    expect([apply(loaded, command), plain(loaded)]).toEqual([apply(kept, command), plain(kept)]);
  }
});

test('a time queue returns its names in order after moves and removals', () => {
  const chance = Prng.stream(1, 'times');
  const queue = new TimeQueue();
  const times = new Map<string, number>();
  for (let i = 0; i < 2000; i++) {
    const name = `${100 + chance.below(300)}`;
    const time = chance.pick([chance.below(50), Infinity]);
    queue.set(name, time);
    times.set(name, time);
  }
  const sorted = [...times]
    .filter(([, time]) => time < Infinity)
    .sort((a, b) => a[1] - b[1] || +a[0] - +b[0]);
  expect(Array.from({ length: queue.size }, () => queue.shift())).toEqual(
    sorted.map(([name]) => name),
  );
});
