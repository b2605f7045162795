import { beforeEach, expect, test } from 'vitest';
import { LockTable } from '../locks/lock-table.ts';
import { applyScheduleCommand, type CombinedCommand } from './combined-commands.ts';
import type { ScheduleCommand } from './commands.ts';
import { ScheduleTable } from './schedule-table.ts';

const definition = {
  cron: '* * * * *',
  timeZone: 'UTC',
  missed: 'run-all',
  crashed: 'skip',
} as const;
const start = { at: 5, host: 'a' };
const TAKE = {
  do: 'take',
  name: 's',
  id: '1/a',
  ttlMs: 1000,
  due: 1,
  attempts: 0,
  node: 1,
  start,
} as const;
const report = { attempt: 1, outcome: 'done', ms: 1 } as const;
const finishOf = (token: number) =>
  ({ do: 'finish', name: 's', token, due: 1, end: 'done', report }) as const;

let tables: { locks: LockTable; schedules: ScheduleTable };
let index: number;
const apply = (command: ScheduleCommand | CombinedCommand) =>
  applyScheduleCommand(tables, { index: ++index, term: 1 }, command);
const tokens = () => tables.schedules.get('s')!.runs.map(({ token }) => token);

function expireLocks(): void {
  while (!tables.locks.isEmpty)
    tables.locks.apply({ index: ++index, term: 1 }, { do: 'pass', term: 1, ms: 300 });
}

beforeEach(() => {
  tables = { locks: new LockTable(), schedules: new ScheduleTable() };
  index = 0;
  apply({ do: 'define', name: 's', definition });
  const due = { do: 'due', name: 's', term: 1, from: null, until: 2, times: [1, 2] } as const;
  apply({ do: 'dueMany', commands: [due, due] });
});

test('a repeated take keeps its token, and another request gets neither the run nor a place in the queue', () => {
  expect([apply(TAKE), apply(TAKE), apply({ ...TAKE, id: '2/b', node: 2 })]).toEqual([3, 3, 0]);
  expect([tokens(), tables.locks.queues.get('schedules/s')!.length]).toEqual([[3, 0], 1]);
});

test('delayed copies of a take and of its finish do not touch the next run', () => {
  apply(TAKE);
  expect([apply(finishOf(3)), apply(TAKE), tables.locks.isEmpty]).toEqual([true, 0, true]);
  const token = apply({ ...TAKE, due: 2 }) as number;
  expect(apply(finishOf(3))).toBe(true);
  expect([tokens(), tables.locks.holder('schedules/s')?.token]).toEqual([[token], token]);
});

test('after its lock has expired, a take is not renewed and its run can not finish', () => {
  apply(TAKE);
  expireLocks();
  expect([apply(TAKE), apply(finishOf(3)), tokens()]).toEqual([0, false, [3, 0]]);
});

test('an untake gives back the run and the lock of its own take only, and a delayed take then begins nothing', () => {
  const untake = { do: 'untake', name: 's', id: TAKE.id } as const;
  apply(TAKE);
  apply({ ...untake, id: '2/b' });
  expect([tokens(), tables.locks.isEmpty]).toEqual([[3, 0], false]);
  apply(untake);
  expect([apply(TAKE), tokens(), tables.locks.isEmpty]).toEqual([0, [0, 0], true]);
  const token = apply({ ...TAKE, id: '1/c' }) as number;
  apply(untake);
  expect([tokens(), tables.locks.holder('schedules/s')?.token]).toEqual([[token, 0], token]);
});

test('a finish releases the lock of a schedule that was removed', () => {
  apply(TAKE);
  apply({ do: 'remove', name: 's' });
  expect([apply(finishOf(3)), tables.locks.isEmpty]).toEqual([false, true]);
});
