// The rules of the schedule table, command by command. Every release must apply an entry in the same way.

import { describe, expect, test, vi } from 'vitest';
import { HISTORY_MAX, WAITING_MAX } from '../../../src/shared/coordination/schedules/run-queue.ts';
import { ScheduleTable } from '../../../src/shared/coordination/schedules/schedule-table.ts';
import type { Definition } from '../../../src/shared/coordination/schedules/state.ts';

const DEFINITION: Definition = {
  cron: '* * * * *',
  timeZone: 'UTC',
  missed: 'run-all',
  crashed: 'run-again',
};
const START = { at: 1, host: 'h' };

class Table {
  readonly table = new ScheduleTable();
  holdsLock = true;

  get job() {
    return this.table.get('job')!;
  }

  /** Each run as `due/attempt`, with a star while it is in progress. */
  get runs(): string {
    return this.job.runs
      .map(({ due, attempt, token }) => `${due}/${attempt}${token ? '*' : ''}`)
      .join(' ');
  }

  do(verb: string, fields: object = {}): boolean | number {
    return this.table.apply(
      { term: 1 },
      { do: verb, name: 'job', ...fields } as never,
      () => this.holdsLock,
    );
  }

  ofWorker(verb: string, fields: object): boolean | number {
    return this.table.apply({ term: 1 }, { do: verb, session: 1, ...fields } as never, () => true);
  }

  define(more: Partial<Definition> = {}): this {
    this.do('define', { definition: { ...DEFINITION, ...more } });
    return this;
  }

  register(node: number, fields: object = {}): boolean | number {
    const worker = { node, session: 1, host: 'h', runsMax: null };
    return this.do('register', {
      ...worker,
      definition: DEFINITION,
      since: 1,
      creates: true,
      ...fields,
    });
  }

  due(times: number[], fields: { name?: string; [field: string]: unknown } = {}): boolean | number {
    const from = this.table.get(fields.name ?? 'job')!.until;
    return this.do('due', { term: 1, from, until: times.at(-1), times, ...fields });
  }

  begin(token: number, node = 1, name = 'job'): boolean | number {
    return this.do('begin', { name, token, node, start: START });
  }

  /** Ends the first run, unless the fields say otherwise. */
  end(report: object = {}, fields: object = {}, name = 'job'): boolean | number {
    const { token, due, attempt } = this.table.get(name)!.runs[0] ?? {};
    return this.do('end', {
      name,
      token,
      due,
      end: 'done',
      report: { attempt, outcome: 'done', ms: 1, ...report },
      ...fields,
    });
  }

  /** Creates schedules at the workers, makes them due, and returns the nodes that they are assigned to. */
  assign(names: string, nodes: readonly number[], runsMax: Record<number, number> = {}): string {
    for (const name of names)
      for (const node of nodes) this.register(node, { name, runsMax: runsMax[node] ?? null });
    for (const name of names) this.due([1], { name });
    return [...names].map(name => this.table.get(name)!.assigned?.node).join('');
  }
}

describe('Due times', () => {
  test('count only in their term, from the time that the table has, and without a pause', () => {
    const t = new Table().define();
    expect([t.due([1], { term: 2 }), t.due([1], { from: 0 }), t.due([1]), t.do('resume')]).toEqual([
      false,
      false,
      true,
      true,
    ]);
    expect([t.runs, t.job.until]).toEqual(['1/0', 1]);
    t.begin(7);
    t.due([2]);
    t.do('runNow', { at: 5 });
    expect([t.do('pause'), t.due([3]), t.runs, t.job.until]).toEqual([
      true,
      false,
      '1/1* 5/0',
      null,
    ]);
  });

  test('of run-all are kept up to a hundred, and the history has the last ten', () => {
    const t = new Table().define();
    t.due(Array.from({ length: WAITING_MAX + 1 }, (_, i) => i + 1));
    expect([t.job.runs.length, t.job.runs[0]!.due]).toEqual([WAITING_MAX, 2]);
    for (let i = 0; i <= HISTORY_MAX; i++) expect([t.begin(7), t.end()]).toEqual([true, true]);
    expect(t.job.history!.map(({ due }) => due)).toEqual([3, 4, 5, 6, 7, 8, 9, 10, 11, 12]);
  });

  test.each([
    [{}, '2/1*'],
    [{ waits: true }, '2/1* 4/0'],
    [{ waits: true, until: 60_004 }, '2/1* 4/0'],
    [{ waits: true, until: 60_005 }, '2/1*'],
  ])('of skip, during a run and with %j, leave %s', (fields, runs) => {
    const t = new Table().define({ missed: 'skip' });
    t.due([1, 2]);
    t.begin(7);
    t.due([3, 4], fields);
    expect(t.runs).toBe(runs);
  });

  test('of a one-off job come from its definition, once, and a manual run has another key', () => {
    const t = new Table();
    const upsert = (at: number) =>
      t.do('upsert', {
        definition: { ...DEFINITION, cron: `@at ${new Date(at).toISOString()}` },
        stored: { handler: 'x' },
      });
    upsert(7);
    t.due([6]);
    expect([t.runs, t.job.until]).toEqual(['', 0]);
    t.due([7]);
    t.begin(1);
    expect(t.do('runNow', { at: 7 })).toBe(8);
    for (const at of [9, 7]) upsert(at);
    for (const time of [10, 11]) t.due([time]);
    expect(t.runs).toBe('7/1* 8/0');
  });
});

describe('A run', () => {
  function running(more: Partial<Definition> = {}): Table {
    const t = new Table().define(more);
    t.due([1, 2]);
    t.begin(7);
    return t;
  }

  test('that waits for a retry begins when the leader has ended the delay, which no clock prolongs', () => {
    const t = running();
    t.end({ outcome: 'failed', retryInMs: 100 }, { end: 'failed' });
    const retryAfter = (until: number) => t.due([], { until }) && t.job.runs[0]!.retry?.at;
    expect([1000, 1050, 500, 599].map(retryAfter)).toEqual([1100, 1100, 600, 600]);
    expect([t.begin(8), retryAfter(600), t.begin(8), t.begin(8), t.runs]).toEqual([
      false,
      undefined,
      true,
      true,
      '1/2* 2/0',
    ]);
    t.end({ outcome: 'failed', retryInMs: 100 }, { end: 'failed' });
    expect([t.do('runNow', { at: 9 }), t.job.runs[0]!.retry, t.job.runs[0]!.failures]).toEqual([
      1,
      undefined,
      2,
    ]);
  });

  test.each([
    [{}, {}, true],
    [{ attempt: 2 }, {}, false],
    [{ outcome: 'failed' }, {}, false],
    [{}, { due: 3 }, false],
  ])('that has ended confirms a late end with %j and %j: %s', (report, fields, isConfirmed) => {
    const t = running();
    t.end();
    t.holdsLock = false;
    expect(t.end({ attempt: 1, ...report }, { token: 7, due: 1, isLate: true, ...fields })).toBe(
      isConfirmed,
    );
    expect(t.runs).toBe('2/0');
  });

  test('is ended only by its own attempt, which needs the lock unless it is late', () => {
    const t = running();
    expect([t.end({ attempt: 2 }), t.end({}, { token: 8 }), t.end({}, { due: 2 })]).toEqual([
      false,
      false,
      false,
    ]);
    t.holdsLock = false;
    expect([t.end(), t.begin(8), t.end({}, { isLate: true })]).toEqual([false, false, true]);
    expect([t.job.last, t.job.history]).toStrictEqual([
      { due: 1, end: 'done', node: 1 },
      [{ due: 1, attempt: 1, outcome: 'done', node: 1, ...START, ms: 1 }],
    ]);
  });

  test('of an older format has no history, also after a crash', () => {
    const t = new Table().define();
    t.due([1]);
    for (const token of [7, 8]) t.do('begin', { token, node: 1 });
    expect(t.job.runs).toStrictEqual([{ due: 1, token: 8, node: 1, attempt: 2, lost: [7] }]);
    const end = () => t.do('end', { token: 8, due: 1, end: 'done' });
    expect([end(), end(), t.job.history]).toEqual([true, true, undefined]);
  });

  test.each<[string, (t: Table) => unknown, string, string[]]>([
    ['crashes', t => t.begin(8), '2/1*', ['crashed']],
    ['is given back', t => t.do('unbegun', { token: 7 }), '2/0', ['cancelled']],
    [
      'is interrupted',
      t => t.end({ outcome: 'cancelled', retryInMs: 1 }, { end: 'interrupted' }),
      '2/0',
      ['cancelled'],
    ],
  ])('that is cancelled and then %s is not repeated', (_, then, runs, outcomes) => {
    const t = running();
    expect([t.do('cancel', { due: 2 }), t.do('cancel'), then(t)]).toEqual([0, 1, true]);
    expect([t.runs, t.job.last!.end]).toEqual([runs, 'interrupted']);
    expect(t.job.history).toMatchObject(outcomes.map(outcome => ({ outcome, attempt: 1 })));
    expect(t.job.history![0]).not.toHaveProperty('isManual');
  });

  test.each([
    ['run-again', '1/1 2/0'],
    ['skip', '2/0'],
  ] as const)('that is interrupted, with %s, leaves %s', (crashed, runs) => {
    const t = running({ crashed });
    t.end({ outcome: 'interrupted' }, { end: 'interrupted' });
    expect(t.runs).toBe(runs);
  });

  test('counts as taken by each node that has begun it', () => {
    const t = running();
    t.begin(8);
    const tokens = [7, 8, 9].map(token => ({ name: 'job', token }));
    expect(tokens.map(one => t.table.wasTaken(one))).toEqual([true, true, false]);
    expect(tokens.map(one => t.table.runUnder(one)?.due)).toEqual([undefined, 1, undefined]);
    expect([t.do('unbegun', { token: 7 }), t.table.wasTaken(tokens[0]!), t.runs]).toEqual([
      true,
      false,
      '1/2* 2/0',
    ]);
  });
});

describe('A definition', () => {
  test.each([
    [{ cron: '0 * * * *' }, null],
    [{ timeZone: 'Asia/Tokyo' }, null],
    [{ missed: 'skip' }, 1],
    [{ crashed: 'skip' }, 1],
  ] as const)(
    'that changes %j takes effect, and leaves the handled time at %s',
    (change, until) => {
      const t = new Table().define();
      t.due([1]);
      expect(t.define(change).job).toMatchObject({ definition: change, until });
    },
  );

  test('rules by the time of its first registration, for as long as a worker has it', () => {
    const t = new Table();
    const register = (node: number, cron: string, since: number, more = {}) =>
      t.register(node, { definition: { ...DEFINITION, cron }, since, ...more });
    const state = () => [
      t.job.definition.cron,
      t.job.versions!.map(({ nodes }) => nodes.join('+')).join(' '),
    ];
    expect([register(1, 'new', 20, { creates: false }), t.table.isEmpty]).toEqual([false, true]);
    register(1, 'new', 20);
    register(2, 'old', 10);
    register(3, 'old', 30);
    register(2, 'old', 40);
    t.define();
    expect(state()).toEqual(['new', '2+3 1']);
    register(3, 'new', 5);
    expect(state()).toEqual(['old', '1+3 2']);
    expect([
      t.do('unregister', { node: 2, session: 9 }),
      t.do('unregister', { node: 2, session: 1 }),
    ]).toEqual([false, true]);
    expect(state()).toEqual(['new', '1+3']);
    // A node that has restarted has only what it registers again.
    t.register(1, { name: 'other', session: 2 });
    expect([
      t.ofWorker('leave', { node: 1 }),
      t.ofWorker('leave', { node: 3 }),
      ...state(),
    ]).toEqual([false, true, 'new', '']);
    expect(t.define().job.definition).toEqual(DEFINITION);
  });
});

describe('The workers', () => {
  test('get runs by their load, within their limits while any has room', () => {
    expect(new Table().assign('abcdefg', [1, 2, 3])).toBe('1231231');
    expect(new Table().assign('abcdef', [1, 2], { 1: 1, 2: 3 })).toBe('122211');
  });

  test.each([
    ['remove', (t: Table) => t.do('remove', { name: 'b' })],
    ['pause', (t: Table) => t.do('pause', { name: 'b' })],
    ['end', (t: Table) => t.begin(7, 2, 'b') && t.end({}, {}, 'b')],
    ['a takeover', (t: Table) => t.begin(7, 1, 'b') && t.ofWorker('present', { node: 2 })],
  ])('lose the load of a run with %s', (_, change) => {
    const t = new Table();
    expect([t.assign('ab', [1, 2]), change(t), t.assign('c', [1, 2])]).toEqual(['12', true, '2']);
  });

  test.each([
    [4, 6, 'done', 1],
    [4, 7, 'done', 2],
    [1, 1, 'failed', 2],
  ])(
    'with %i runs of another and %i of the holder give the next run after %s to node %i',
    (other, own, end, next) => {
      const t = new Table();
      t.assign('z', [1, 2]);
      t.assign('abcdefg'.slice(0, own), [1]);
      t.assign('mnop'.slice(0, other), [2]);
      t.due([2], { name: 'z' });
      t.begin(7, 1, 'z');
      t.end({}, { end }, 'z');
      expect(t.table.get('z')!.assigned).toEqual({ node: next });
    },
  );

  test.each([
    [2, true],
    [1, false],
  ])(
    'with two runs and a limit of %i count as away when another takes one: %s',
    (runsMax, isAway) => {
      const t = new Table();
      t.assign('ab', [1], { 1: runsMax });
      const asked = vi.fn();
      t.table.onWorkerAsked = asked;
      t.begin(7, 2, 'a');
      expect([t.table.workers.get(1)!.isAway, asked.mock.calls.length]).toEqual([
        isAway,
        Number(isAway),
      ]);
    },
  );

  test('are removed by the fourth roll call in a row that they miss, and their waiting runs move', () => {
    const t = new Table();
    t.assign('ab', [1, 2]);
    const { workers } = t.table;
    const call = (fields = {}) =>
      t.ofWorker('rollCall', { term: 1, round: workers.round, ...fields });
    expect([workers.isInDoubt, call({ term: 2 }), call({ round: 1 })]).toEqual([
      true,
      false,
      false,
    ]);
    for (const _ of [1, 2, 3, 4]) {
      expect([
        workers.get(1)?.session,
        call(),
        t.ofWorker('present', { node: 1, session: 9 }),
      ]).toEqual([1, true, false]);
      expect(t.ofWorker('present', { node: 2 })).toBe(true);
    }
    expect([workers.get(1), workers.isInDoubt, t.table.get('a')!.assigned]).toEqual([
      undefined,
      false,
      { node: 2 },
    ]);
  });

  test('are stored once there has been one, and a backup without them assigns nothing', () => {
    const t = new Table().define();
    const names = new Map<string, Uint8Array>([['schedule-workers', new Uint8Array()]]);
    t.table.save(names);
    expect([...names.keys()]).toEqual(['schedules']);
    t.assign('a', [1]);
    t.table.save(names);
    expect(names.delete('schedule-workers')).toBe(true);
    const copy = new ScheduleTable();
    const listeners = { moved: vi.fn(), onHandlersChanged: vi.fn(), onWorkerAsked: vi.fn() };
    Object.assign(copy, listeners).load(names);
    expect([copy.get('a'), copy.workers.round, copy.workers.isInDoubt]).toMatchObject([
      { versions: [], assigned: null },
      0,
      false,
    ]);
    for (const listener of Object.values(listeners)) expect(listener).toHaveBeenCalledOnce();
    for (const name of ['a', 'job']) t.do('remove', { name });
    t.table.save(names);
    expect([...names.keys()]).toEqual(['schedule-workers']);
  });
});

test('the revision rises with each change of a registered schedule', () => {
  const t = new Table();
  const changes = [
    () => t.define(),
    () => t.due([1]),
    () => t.do('remove'),
    () => t.table.announceLoad(),
  ];
  const revisions = changes.map(change => [change(), t.table.revision][1]);
  expect(revisions).toEqual([1, 2, 3, 4]);
});
