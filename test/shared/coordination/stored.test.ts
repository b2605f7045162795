// Stored schedules and their handlers on several nodes, and the checks of their arguments.

import { describe, expect, test } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { parsePolicy } from '../../../src/shared/coordination/schedules/definition.ts';
import {
  DATA_BYTES_MAX,
  FAILED_MAX,
  HANDLER_RUNS_MAX,
  sizeOf,
  TOTAL_BYTES_MAX,
} from '../../../src/shared/coordination/schedules/stored/limits.ts';
import {
  checkUpsertResult,
  parseHandler,
  parseUpsert,
  type UpsertOptions,
} from '../../../src/shared/coordination/schedules/stored/options.ts';
import { systemCalendar } from '../../../src/shared/coordination/system-calendar.ts';
import { LogCluster, type LogNode, Tables } from './log-cluster.ts';

const ENVIRONMENT = { clock: { now: () => 0, wall: () => 0 }, createCalendar: systemCalendar };
const hang = () => new Promise(() => {});

function start() {
  const cluster = new LogCluster();
  const leader = cluster.add();
  const a = cluster.add();
  const b = cluster.add();
  /** Each start as `time node id data`. */
  const runs: string[] = [];
  const handle = (node: LogNode, work: () => unknown = () => {}, name = 'mail', options = {}) =>
    node.control.handle(name, { ttlMs: 3000, onError() {}, ...options }, ({ id, data }) => {
      runs.push(`${cluster.clock.now()} ${node.id} ${id} ${data}`);
      return work();
    });
  const upsert = (id: string, options: Partial<UpsertOptions>) =>
    cluster.now(leader.control.upsert(id, { handler: 'mail', ...options }));
  const list = () => cluster.now(leader.control.list());
  return { cluster, leader, a, b, runs, handle, upsert, list };
}

test('one-off jobs run at their times on the nodes with their handler, and are then removed', async () => {
  const { cluster, a, b, runs, handle, upsert, list } = start();
  for (const node of [a, b]) handle(node);
  handle(b, undefined, 'other');
  await upsert('x', { at: 2500, data: 7n });
  await upsert('y', { at: 2500 });
  await upsert('z', { at: 1500, handler: 'other' });
  expect((await list())[0]).toMatchObject({
    name: 'x',
    handler: 'mail',
    data: 7n,
    next: new Date(2500),
    nodes: [{ id: 2 }, { id: 3 }],
  });
  await cluster.advanceTo(9000);
  expect(runs).toEqual(['1500 3 z undefined', '2500 2 x 7', '2500 3 y undefined']);
  expect([await list(), cluster.lines, cluster.tables.locks.isEmpty]).toEqual([[], [], true]);
});

test('an upsert keeps the due times unless it changes them, and a run has the data of its start', async () => {
  const { cluster, a, runs, handle, upsert } = start();
  handle(a);
  await upsert('x', { everyMs: 2000, data: 1 });
  await cluster.advanceTo(3999);
  await upsert('x', { everyMs: 2000, data: 2 });
  await cluster.advanceTo(5000);
  await upsert('x', { cron: '*/7 * * * * *', data: 3 });
  await cluster.advanceTo(8000);
  await upsert('x', { at: 1000, data: 4 });
  await cluster.advanceTo(20_000);
  expect(runs).toEqual(['2000 2 x 1', '4000 2 x 2', '7000 2 x 3', '8020 2 x 4']);
});

test('due runs wait for their handler, which is reported, and then start with the oldest', async () => {
  const { cluster, leader, a, runs, handle, upsert } = start();
  for (const [id, at] of Object.entries({ late: 3000, b: 1000, a: 1000, moved: 500, paused: 500 }))
    await upsert(id, { at });
  await upsert('hourly', { everyMs: 3_600_000, handler: 'later' });
  await cluster.advanceTo(60_000);
  expect(leader.schedules.alarms).toEqual([
    expect.stringContaining('no running node has the handler "mail"'),
  ]);
  expect(leader.schedules.problems.all()[0]).toEqual({
    name: 'JOB_NOT_RUNNING',
    subject: 'late',
    detail: 'Its handler is "mail".',
  });
  await upsert('moved', { at: 62_000 });
  await cluster.now(leader.control.pause('paused'));
  handle(a);
  await cluster.advanceTo(63_000);
  await cluster.now(leader.control.resume('paused'));
  await cluster.advanceTo(64_000);
  expect(runs.map(one => one.split(' ', 3).join(' '))).toEqual([
    '60000 2 a',
    '60000 2 b',
    '60000 2 late',
    '62000 2 moved',
    '63020 2 paused',
  ]);
  expect([
    leader.schedules.alarms,
    leader.schedules.problems.all().map(({ subject }) => subject),
  ]).toEqual([[], ['hourly']]);
});

test("a job that has failed for good stays until it is moved, and its options override the handler's", async () => {
  const { cluster, a, runs, handle, upsert, list } = start();
  handle(a, () => Promise.reject('no luck'), 'mail', { retries: 5, retryDelayMs: 100 });
  await upsert('x', { at: 1000, retries: 1 });
  await cluster.advanceTo(3000);
  await upsert('x', { at: 1000 });
  await cluster.advanceTo(4000);
  expect(await list()).toMatchObject([{ next: null, waiting: 0, last: { end: 'failed' } }]);
  await upsert('x', { at: 5000, retries: 0 });
  await cluster.advanceTo(9000);
  expect(runs.map(one => Number.parseInt(one, 10))).toEqual([1000, 1120, 5000]);
});

test.each([
  ['run-again', ['1000 2 x undefined', '4600 3 x undefined'], 0],
  ['skip', ['1000 2 x undefined'], 1],
] as const)('a job whose node crashes, with %s, starts at %j', async (crashed, starts, left) => {
  const { cluster, a, b, runs, handle, upsert, list } = start();
  handle(a, hang);
  handle(b);
  await upsert('x', { at: 1000, crashed });
  await cluster.advanceTo(1100);
  a.kill();
  await cluster.advanceTo(9000);
  expect([runs, (await list()).length]).toEqual([starts, left]);
});

test('a run in progress outlasts a new handler and a new time, and does not overlap the next', async () => {
  const { cluster, a, b, runs, handle, upsert } = start();
  handle(a, () => pause(cluster.clock, 2000));
  handle(b, undefined, 'other');
  await upsert('x', { at: 1000, data: 1 });
  await cluster.advanceTo(1500);
  await upsert('x', { at: 2000, data: 2, handler: 'other' });
  await cluster.advanceTo(9000);
  expect([runs, cluster.lines]).toEqual([['1000 2 x 1', '3000 3 x 2'], []]);
});

test('a handler that is stopped finishes its run, takes no other, and can be registered again', async () => {
  const { cluster, a, runs, handle, upsert } = start();
  const first = handle(a, () => pause(cluster.clock, 500), 'mail', { drainMs: 1000 });
  expect(() => handle(a)).toThrow('already registered');
  await upsert('x', { at: 1000 });
  await upsert('y', { at: 1300 });
  await cluster.advanceTo(1100);
  const stopped = Promise.all([first.stop(), first.stop()]).then(() => cluster.clock.now());
  await cluster.advanceTo(3000);
  handle(a, () => expect.unreachable());
  a.schedules.onReplaced = what => runs.push(what);
  handle(a);
  await cluster.advanceTo(4000);
  expect([await stopped, runs]).toEqual([
    1500,
    ['1000 2 x undefined', 'the handler "mail"', '3000 2 y undefined'],
  ]);
  expect([cluster.history('handle'), cluster.tables.schedules.isEmpty]).toEqual([
    ['0 2 handle', '1100 2 handle', '3000 2 handle'],
    true,
  ]);
});

test('stored and registered schedules do not share a name, and need the format', async () => {
  const { cluster, a, upsert } = start();
  await upsert('x', { at: 9000 });
  for (const name of ['x', 'y']) a.schedules.add(name, '* * * * *', () => {});
  await cluster.advanceTo(100);
  await expect(upsert('y', { at: 9000 })).rejects.toThrow('that schedule() has registered');
  expect(cluster.lines).toEqual([expect.stringContaining('upsert() has stored a schedule')]);
});

test('a search counts by state, and pages in the order of names', async () => {
  const { cluster, leader, a, handle, upsert } = start();
  handle(a, hang);
  for (const id of 'gfedcba') await upsert(id, { at: id === 'c' ? 10 : 9000, data: 1 });
  await upsert('Z-mail', { at: 9000, handler: 'none' });
  await upsert('other', { at: 9000, handler: 'none' });
  await cluster.now(leader.control.pause('d'));
  await cluster.advanceTo(100);
  const { search } = leader.schedules;
  const namesOf = (details: readonly { name: string }[]) => details.map(({ name }) => name).join();
  const page = await cluster.now(search.page({ search: 'MAIL', after: 'b' }, 2));
  expect(page).toMatchObject({
    offset: 3,
    counts: { all: 8, paused: 1, running: 1, JOB_NOT_RUNNING: 1 },
  });
  expect(page.details).toMatchObject([
    { name: 'c', data: undefined, history: [], problem: null },
    { name: 'd' },
  ]);
  expect(namesOf((await cluster.now(search.page({ filter: 'paused' }, 9))).details)).toBe('d');
  expect(namesOf(await cluster.now(search.problemsFirst(3)))).toBe('Z-mail,other,a');
  expect(namesOf(await cluster.now(search.named(['b', 'unknown'])))).toBe('b');
});

describe('The table', () => {
  function open() {
    const tables = new Tables();
    let index = 0;
    const apply = (order: object) =>
      tables.apply({ index: ++index, term: 1, command: { kind: 'schedule', order } as never });
    const upsert = (id: string, options: Partial<UpsertOptions>) =>
      apply(parseUpsert(id, { handler: 'mail', ...options }, ENVIRONMENT));
    const due = (name: string) =>
      apply({ do: 'due', name, term: 1, from: 0, until: 9999, times: [] });
    return { table: tables.schedules, apply, upsert, due };
  }
  const worker = (node: number) => ({
    do: 'handle',
    node,
    session: 1,
    host: '',
    runsMax: null,
    handlers: ['mail'],
  });

  test('assigns a hundred runs for each node of a handler, and takes back those of a node that leaves', () => {
    const { table, apply, upsert, due } = open();
    for (let at = 300; at > 0; at--)
      for (const step of [() => upsert(`${at}`, { at }), () => due(`${at}`)]) step();
    const assigned = () =>
      table.stored
        .assigned()
        .map(Number)
        .sort((a, b) => a - b);
    const oldest = (count: number) => Array.from({ length: count }, (_, i) => i + 1);
    for (const node of [1, 2]) apply(worker(node));
    expect(assigned()).toEqual(oldest(2 * HANDLER_RUNS_MAX));
    apply({ do: 'leave', node: 1, session: 1 });
    expect(assigned()).toEqual(oldest(2 * HANDLER_RUNS_MAX).slice(HANDLER_RUNS_MAX));
    apply({ do: 'remove', name: '150' });
    expect(assigned().slice(0, 2)).toEqual([1, 101]);
  });

  test('keeps the newest thousand jobs that have failed', () => {
    const { table, apply, upsert, due } = open();
    for (let at = FAILED_MAX + 1; at > 0; at--) {
      const name = `${at}`;
      upsert(name, { at });
      due(name);
      const token = apply({
        do: 'take',
        name,
        id: name,
        ttlMs: 1,
        due: at,
        attempts: 0,
        node: 1,
        start: { at, host: '' },
      });
      apply({ do: 'finish', name, token, due: at, end: 'failed' });
    }
    expect([table.size, table.get('1')]).toEqual([FAILED_MAX, undefined]);
  });

  test('refuses what exceeds its size, and has room again after a removal', () => {
    const { table, apply } = open();
    const { definition } = parseUpsert('a', { handler: 'mail', at: 1 }, ENVIRONMENT);
    const commandOf = (name: string, length: number) => ({
      do: 'upsert',
      name,
      definition,
      stored: { handler: 'mail', data: 'x'.repeat(length) },
    });
    const overhead = sizeOf('a', commandOf('a', 0));
    const upsert = (name: string, length: number) => () =>
      checkUpsertResult(
        name,
        table.apply({ term: 1 }, commandOf(name, length) as never, () => true),
      );
    upsert('a', TOTAL_BYTES_MAX - 2 * overhead - 5)();
    for (const length of [4, 5]) upsert('b', length)();
    expect(upsert('b', 6)).toThrow('20 MiB');
    expect(upsert('c', 0)).toThrow('20 MiB');
    apply({ do: 'remove', name: 'b' });
    upsert('c', 5)();
  });

  test('has its definitions and states after a snapshot', () => {
    const { table, apply, upsert, due } = open();
    upsert('plain', { at: 5 });
    upsert('other', {
      cron: '0 1 * * *',
      timeZone: 'Asia/Tokyo',
      missed: 'skip',
      crashed: 'skip',
      retries: 1,
    });
    for (const order of [
      worker(1),
      { do: 'pause', name: 'other' },
      { do: 'runNow', name: 'other', at: 7 },
      { do: 'cancel', name: 'other' },
    ])
      apply(order);
    due('plain');
    const names = new Map([
      ['stored-schedules', new TextEncoder().encode([...table.stored.lines()!].join('\n'))],
    ]);
    table.save(names);
    const copy = open().table;
    copy.load(names);
    const states = (one: typeof table) =>
      [...one.all()].map(([name, state]) => [name, { ...state, assigned: state.assigned ?? null }]);
    expect(states(copy)).toEqual(states(table));
    expect(copy.stored.assigned()).toEqual(['plain']);
  });
});

describe('The arguments', () => {
  const parsed = (options: object, id = 'x') =>
    parseUpsert(id, { handler: 'mail', ...options }, ENVIRONMENT);

  test.each([
    [1, '1970-01-01T00:00:00.001Z'],
    [new Date(5), '1970-01-01T00:00:00.005Z'],
    ['2030-01-31T09:00+01:30', '2030-01-31T07:30:00.000Z'],
    ['2030-01-31 09:00:00.5+01', '2030-01-31T08:00:00.500Z'],
    ['2030-01-31t09:00:00z', '2030-01-31T09:00:00.000Z'],
  ])('take %j as the time %s', (at, time) => {
    expect(parsed({ at })).toEqual({
      do: 'upsert',
      name: 'x',
      stored: { handler: 'mail' },
      definition: {
        cron: `@at ${time}`,
        timeZone: 'UTC',
        missed: 'run-once',
        crashed: 'run-again',
      },
    });
  });

  test.each<[object, string]>([
    [{}, 'exactly one'],
    [{ at: 1, everyMs: 1000 }, 'exactly one'],
    [{ cron: '2030-01-01T09:00:00' }, 'a date as at'],
    [{ cron: 5 }, 'needs a cron expression'],
    [{ cron: '@at 1' }, 'needs a cron expression'],
    [{ cron: '0 0 30 2 *' }, 'never due'],
    [{ cron: '* * * * *', timeZone: 1 }, 'a string'],
    [{ at: 1, timeZone: 'UTC' }, 'takes no timeZone'],
    [{ everyMs: 1000, timeZone: 'UTC' }, 'neither'],
    ...[0, Date.UTC(10_000, 0), true, '2030-02-30T09:00Z', '2030-01-31T09:00'].map(
      at => [{ at }, 'at must be'] as [object, string],
    ),
    ...[0, 1500, '1000', 367 * 86_400_000].map(
      everyMs => [{ everyMs }, 'everyMs'] as [object, string],
    ),
    [{ at: 1, handler: '' }, 'handler must be'],
    [{ at: 1, handler: 'h'.repeat(401) }, 'handler must be'],
    [{ at: 1, handler: 1 }, 'handler must be'],
    [{ at: 1, onError() {} }, 'onError'],
    [{ at: 1, missed: 'never' }, 'missed is'],
    [{ at: 1, crashed: 'never' }, 'crashed is'],
    [{ at: 1, drainMs: null }, 'drainMs must be a number'],
    [{ at: 1, data: 'x'.repeat(DATA_BYTES_MAX - 1) }, 'the limit is'],
    [{ at: 1, data: () => {} }, "can't be stored"],
    ...Object.entries({
      ttlMs: 999,
      drainMs: -1,
      timeoutMs: 0,
      retries: -1,
      retryDelayMs: -1,
      retryDelayMaxMs: -1,
    }).map(([name, value]) => [{ at: 1, [name]: value }, name] as [object, string]),
    [{ at: 1, retries: 0.5 }, 'retries'],
    [{ at: 1, timeoutMs: 2 ** 31 }, 'timeoutMs'],
  ])('of upsert() are refused, number %#', (options, text) => {
    expect(() => parsed(options)).toThrow(text);
  });

  test('are accepted at their limits', () => {
    const options = { drainMs: 0, timeoutMs: 1, retries: 0, retryDelayMs: 0, retryDelayMaxMs: 0 };
    const given = { everyMs: 366 * 86_400_000, data: 'x'.repeat(DATA_BYTES_MAX - 2), ...options };
    expect(parsed(given, 'i'.repeat(400)).stored.options).toEqual(options);
    expect(() => parsed(given, '')).toThrow('the id');
    expect(parsePolicy('x', { cron: '* * * * *' }, ENVIRONMENT)).toMatchObject({
      ttlMs: 10_000,
      drainMs: null,
      timeoutMs: null,
      retries: 0,
      retryDelayMs: 1000,
      retryDelayMaxMs: 3_600_000,
    });
    expect(
      parsePolicy('x', { everyMs: 1000, retryDelayMs: 4e6 }, ENVIRONMENT).retryDelayMaxMs,
    ).toBe(4e6);
  });

  test.each<[string, unknown[], string]>([
    ['', [hang], 'a handler name'],
    ['x', [{}], 'needs a function'],
    ['x', [{ cron: '' }, hang], 'cron'],
    ['x', [{ onError: 1 }, hang], 'onError'],
    ['x', [{ ttlMs: 1 }, hang], 'ttlMs'],
  ])('of handle() are refused, number %#', (name, rest, text) => {
    expect(() => parseHandler(name, rest)).toThrow(text);
    expect(parseHandler('x', [hang]).work).toBe(hang);
  });
});

test.each(['@every 7s', '@at 1970-01-01T00:00:21.000Z', '*/7 * * * * *'])(
  'the newest times of %s are those that next() gives',
  cron => {
    const calendar = systemCalendar(cron, 'UTC');
    for (const from of [0, 20_999, 21_000]) {
      for (const until of [20_999, 21_000, 200_000]) {
        const all = [];
        for (
          let time = calendar.next(from);
          time !== null && time <= until;
          time = calendar.next(time)
        )
          all.push(time);
        for (const count of [1, 3, 100])
          expect(calendar.newest(count, from, until)).toEqual(all.slice(-count));
      }
    }
    expect([20_999, 21_000].map(time => calendar.next(time) === 21_000)).toEqual([true, false]);
  },
);
