import { describe, expect, test } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { jsonCodec } from '../../../src/core/base/json-codec.ts';
import {
  checkTransactionOptions,
  encodeResult,
  keyOf,
} from '../../../src/library/node/transactions/request.ts';
import { LoneWriter, outcomeOf, type Scope } from './lone-writer.ts';

const adds = (row: string) => (draft: { added: string[] }) => void draft.added.push(row);

describe('a batch', () => {
  test('a batch lets each transaction see the earlier ones, and rolls back only those that throw', async () => {
    const w = new LoneWriter();
    const throws = (scope: Scope) =>
      scope.use(adds('x')).then(() => Promise.reject(new Error('mine')));
    expect(
      await w.done(Promise.all([w.add('a', 3), outcomeOf(w.writer.run(throws)), w.add('b')])),
    ).toEqual(['', 'mine', 'a']);
    expect([w.sent, w.heldMs, w.open.drafts]).toEqual([['acquire', 'pass a b'], [3, 0, 0], 0]);
  });

  test.each([
    [19, 1, 1],
    [20, 1, 2],
    [0, 2 ** 20 - 1, 1],
    [0, 2 ** 20, 2],
  ])('a batch ends after 20 ms or a mebibyte: %d ms, %d bytes', async (ms, bytes, commits) => {
    const w = new LoneWriter();
    await w.done(Promise.all([w.add('a'.repeat(bytes), ms), w.add('b')]));
    expect(w.sent.slice(1)).toEqual(commits === 1 ? ['pass a b'] : ['queue a', 'pass b']);
  });

  test('the results that a batch stores with idempotency keys count towards its size', async () => {
    const w = new LoneWriter();
    const large = (key: string) => w.writer.run(() => 'x'.repeat(2 ** 19), { key });
    await w.done(Promise.all([large('a'), large('b'), w.add('c')]));
    expect(w.sent.slice(1)).toEqual(['queue', 'pass c']);
  });

  test('a batch discards its drafts before it commits, and its commit has no empty fields', async () => {
    const w = new LoneWriter();
    await w.done(w.writer.run(Number));
    expect([w.discardedAfter, w.commands[1]]).toStrictEqual([
      [1],
      { do: 'commit', writer: [1, 0], base: 1, next: 'pass' },
    ]);
  });

  test('a batch runs no further callback once its node has lost the lock', async () => {
    const w = new LoneWriter();
    const takenOver = (scope: Scope) => scope.use(() => w.takeOver()).then(() => JSON.parse('{'));
    const calls = [w.writer.run(takenOver), w.writer.run(() => w.rows.push('ran'))];
    expect([await w.done(Promise.all(calls.map(outcomeOf))), w.rows]).toEqual([
      Array(2).fill('LOCK_LOST not-applied'),
      [],
    ]);
  });

  test('a batch calls no callback whose signal was aborted while it announced the hold', async () => {
    const w = new LoneWriter();
    const controller = new AbortController();
    w.clock.after(1.5, () => controller.abort());
    const call = w.writer.run(() => w.rows.push('ran'), { holdMs: 100, signal: controller.signal });
    expect([await w.done(outcomeOf(call)), w.rows]).toEqual(['ABORTED not-applied', []]);
  });

  test('a batch does not mistake its own renewal for a takeover while the answer is in flight', async () => {
    const w = new LoneWriter();
    const calls = [w.add('a'), w.add('b', 100)];
    await w.clock.advance(5);
    w.cluster.answerMs = 50;
    expect(await w.done(Promise.all(calls))).toEqual(['', 'a']);
  });

  test('a batch commits the earlier transactions while one is slow, and renews the lock', async () => {
    const w = new LoneWriter();
    const first = w.add('a');
    const slow = w.add('b', 600);
    expect(await w.msOf(first)).toBe(22);
    await w.done(slow);
    await w.clock.advance(500);
    expect(w.sent).toEqual(['acquire', 'keep a', 'keep', 'keep', 'pass b', 'release']);
  });

  test('a batch has one commit in flight at a time, and runs no statement meanwhile', async () => {
    const w = new LoneWriter();
    w.cluster.delayMs = 600;
    void w.add('a');
    const late = async (scope: Scope) =>
      pause(w.clock, 30).then(() => scope.use(({ seen }) => seen));
    expect(await w.done(w.writer.run(late))).toEqual(['a']);
    expect(w.sent).toEqual(['acquire', 'keep a', 'pass']);
  });

  test('a retry waits for the commit in flight that has its idempotency key', async () => {
    const w = new LoneWriter();
    const alone = (scope: Scope) => void scope.commit().catch(() => {});
    await w.done(
      Promise.all([w.add('a', 0, { key: 'k' }), w.writer.run(alone), w.add('a', 0, { key: 'k' })]),
    );
    expect(w.rows).toEqual(['a']);
  });

  test('a batch runs no callback if its hold is refused', async () => {
    const w = new LoneWriter();
    w.clock.after(1.5, () => w.takeOver());
    const call = outcomeOf(w.writer.run(() => w.rows.push('ran'), { holdMs: 100 }));
    expect([await w.done(call), w.rows]).toEqual(['LOCK_LOST not-applied', []]);
  });

  test('a batch with holdMs announces the hold first, takes no other transaction, and gets a longer timeout for its commit', async () => {
    const w = new LoneWriter();
    const long = (scope: Scope) => {
      w.cluster.delayMs = 2500;
      w.clock.after(5, () => (w.cluster.delayMs = 1));
      return scope.use(({ isLong }) => isLong);
    };
    const calls = [
      w.add('a'),
      w.writer.run(long, { holdMs: 300 }),
      w.writer.run(scope => scope.use(({ isLong }) => isLong)),
    ];
    expect(await w.done(Promise.all(calls))).toEqual(['', true, false]);
    expect([w.sent, w.open.sessions]).toEqual([
      ['acquire', 'queue a', 'keep 300', 'queue', 'pass'],
      1,
    ]);
  });

  test('a batch waits while the engine is paused, and keeps the order of the steps', async () => {
    const w = new LoneWriter();
    const callback = async (scope: Scope) => {
      w.engine.paused = pause(w.clock, 7).then(() => {
        w.engine.paused = null;
        void scope.use(adds('c'));
      });
      await Promise.all([scope.use(adds('a')), scope.use(adds('b'))]);
    };
    expect([await w.msOf(w.writer.run(callback)), w.rows.join('')]).toEqual([9, 'abc']);
  });

  test('a batch lets the event loop turn after 20 ms of steps', async () => {
    const w = new LoneWriter();
    const turnsAfter: number[] = [];
    const callback = async (scope: Scope) => {
      let steps = 0;
      const note = () => void (turnsAfter.push(steps) < 2 && w.clock.endOfTurn(note));
      w.clock.endOfTurn(note);
      for (; steps < 50; steps++) await scope.use(() => w.clock.skip(1));
    };
    await w.done(w.writer.run(callback));
    expect(turnsAfter).toEqual([21, 42]);
  });

  test.each<[string, (w: LoneWriter) => void]>([
    ['a takeover', w => w.takeOver()],
    ['a replaced state', w => w.writer.restored()],
  ])(
    'a batch fails as a whole after %s, and later transactions run on the next version',
    async (_, event) => {
      const w = new LoneWriter();
      const calls = [w.add('a'), w.add('b', 900), w.add('c')];
      w.clock.after(5, () => event(w));
      expect(await w.msOf(calls[1]!)).toBeLessThanOrEqual(21);
      w.other('release');
      expect(await w.done(Promise.all(calls))).toEqual([
        'LOCK_LOST not-applied',
        'LOCK_LOST not-applied',
        '',
      ]);
      expect([w.sent.filter(one => /^(keep|queue)/.test(one)), w.open.drafts]).toEqual([[], 0]);
    },
  );

  test('if a commit gets no answer, only transactions with writes or keys get an unknown outcome', async () => {
    const w = new LoneWriter();
    const calls = [
      w.add('a'),
      outcomeOf(w.writer.run(Number)),
      outcomeOf(w.writer.run(() => 1, { key: 'k' })),
      w.add('b', 4000),
    ];
    await w.clock.advance(5);
    w.cluster.delayMs = 9000;
    expect(await w.msOf(Promise.all(calls))).toBe(16 + 2000);
    expect((await Promise.all(calls)).join()).toBe(
      'TIMEOUT unknown,TIMEOUT not-applied,TIMEOUT unknown,TIMEOUT not-applied',
    );
    expect([w.sent.at(-1), w.writer.scopeEpoch]).toEqual(['release', 1]);
  });
});

describe('a transaction', () => {
  test.each([
    [100, ''],
    [101, 'TIMEOUT not-applied'],
  ])('a transaction may take its hold of 100 ms, and no more: %d', async (ms, outcome) => {
    const w = new LoneWriter();
    expect(await w.done(w.add('a', ms, { holdMs: 100 }))).toBe(outcome);
    expect(w.warnings).toEqual(outcome ? [expect.stringContaining('(called here; adds a)')] : []);
  });

  test('a transaction that was aborted gets that error for its later steps, and does not disturb the next', async () => {
    const w = new LoneWriter();
    const controller = new AbortController();
    let late: unknown;
    const callback = async (scope: Scope) => {
      controller.abort();
      await pause(w.clock, 3);
      late = await outcomeOf(scope.useAlone(adds('x')));
    };
    const calls = [
      outcomeOf(w.writer.run(callback, { signal: controller.signal })),
      w.add('a', 6),
      w.add('b'),
    ];
    expect([...(await w.done(Promise.all(calls))), late]).toEqual([
      'ABORTED not-applied',
      '',
      'a',
      'ABORTED not-applied',
    ]);
    expect([w.sent, w.writer.waits.count]).toEqual([['acquire', 'pass a b'], 3]);
  });

  test('once its callback has returned, a transaction refuses statements and ignores its signal', async () => {
    const w = new LoneWriter();
    const controller = new AbortController();
    const first = w.writer.run(scope => scope, { signal: controller.signal });
    await w.done(w.writer.run(() => controller.abort()));
    await expect((await first).use(adds('x'))).rejects.toThrow('has ended');
  });

  test('after a slow statement, a transaction notices an aborted signal before it commits', async () => {
    const w = new LoneWriter();
    const controller = new AbortController();
    const callback = () => {
      w.clock.after(100, () => controller.abort());
      w.clock.skip(500);
    };
    const call = outcomeOf(w.writer.run(callback, { signal: controller.signal }));
    await w.clock.advance(1000);
    expect(await call).toBe('ABORTED not-applied');
  });

  test.each([
    ['', 'queue b,pass c'],
    ['a', 'keep a,queue b,pass c'],
  ])('useAlone() first commits the earlier transactions "%s"', async (before, sent) => {
    const w = new LoneWriter();
    await w.done(
      Promise.all([
        before && w.add(before),
        w.writer.run(scope => scope.useAlone(adds('b'))),
        w.add('c'),
      ]),
    );
    expect(w.sent.slice(1).join()).toBe(sent);
  });

  test('a transaction can commit and roll back under one lock, with a new hold for each part', async () => {
    const w = new LoneWriter();
    const callback = async (scope: Scope) => {
      await scope.use(adds('a')).then(() => pause(w.clock, 10));
      await scope.commit();
      await scope.use(adds('x')).then(() => scope.rollBack());
      await scope.use(adds('b')).then(() => pause(w.clock, 14));
    };
    await w.done(w.writer.run(callback, { holdMs: 15 }));
    expect([w.rows, w.open.drafts]).toEqual([['a', 'b'], 0]);
  });

  test('a transaction with a key runs once, within a batch and after it', async () => {
    const w = new LoneWriter();
    const keyed = (key: string, request: number) => w.add(key, 0, { key, request });
    const calls = () =>
      w.done(Promise.all([keyed('a', 1), keyed('b', 1), keyed('b', 1), keyed('b', 2)]));
    for (let i = 0; i < 2; i++)
      expect(await calls()).toEqual(['', 'a', 'a', 'KEY_REUSED not-applied']);
    expect(w.rows).toEqual(['a', 'b']);
  });

  test("a key's request is the same whatever the order of its properties, but not of its lists", () => {
    const of = (request: unknown) => jsonCodec.decode(keyOf({ key: 'k', request })!.request);
    expect(JSON.stringify(of([{ b: [2, 1], c: 0, a: { z: 1, y: 'text' } }]))).toBe(
      '[{"a":{"y":"text","z":1},"b":[2,1],"c":0}]',
    );
    expect(keyOf({ key: null })).toBeNull();
    expect(() => keyOf({ key: '' })).toThrow('key');
  });

  test('a transaction can store a result of up to a mebibyte', () => {
    const fits = 2 ** 20 - encodeResult('').length;
    expect(encodeResult('x'.repeat(fits))).toHaveLength(2 ** 20);
    expect(() => encodeResult('x'.repeat(fits + 1))).toThrow('more than');
    expect(() => encodeResult(() => {})).toThrow(/INVALID_RESULT.*function/);
  });

  test.each([{ holdMs: 0 }, { holdMs: 600_001 }, { timeoutMs: 0 }, { signal: 1 }, { hold: 1 }])(
    'a transaction refuses %j',
    async options => {
      expect(await new LoneWriter().add('a', 0, options as never)).toBe(
        'INVALID_OPTION not-applied',
      );
      checkTransactionOptions({ holdMs: 600_000, timeoutMs: 1 });
    },
  );
});

describe('each node', () => {
  test('each node stores the lock in its bookkeeping, and a skipped commit still raises its version', () => {
    const w = new LoneWriter();
    w.table.load();
    w.other('acquire');
    w.table.skip(
      jsonCodec.encode({ do: 'commit', writer: [2, 7], base: 1, next: 'keep', writes: ['x'] }),
    );
    const restarted = new LoneWriter();
    for (const [name, bytes] of w.names) restarted.names.set(name, bytes);
    restarted.table.load();
    expect([1, 2].map(base => restarted.other('commit', { base, next: 'free' }))).toEqual([
      false,
      true,
    ]);
    expect(w.rows).toEqual([]);
  });

  test('a repeated request of the holder is ignored, or the holder would wait for itself', () => {
    const w = new LoneWriter();
    expect([w.other('acquire'), w.other('acquire')]).toEqual([true, false]);
  });

  test('each node stops at a commit that it can not repeat, and names its index', () => {
    const w = new LoneWriter();
    expect(() => w.other('commit', { takes: true, next: 'free', writes: 5 })).toThrow(
      'skipCommands: [9]',
    );
  });

  test('a node reports a failure of its disk as a disk failure, and does not advise skipCommands', () => {
    const w = new LoneWriter();
    const full = Object.assign(new Error('no space'), { syscall: 'write' });
    w.engine.repeat = () => {
      throw full;
    };
    expect(() => w.other('commit', { takes: true, next: 'free', writes: [] })).toThrow(full);
  });

  test('each node lets a key expire by the times in later commits', async () => {
    const w = new LoneWriter();
    const rowsAfter = async (hours: number) => {
      for (let hour = 0; hour < hours; hour++) {
        w.clock.skip(3_600_000);
        await w.done(w.writer.run(() => 0, { key: `${w.clock.now()}` }));
      }
      await w.done(w.add('a', 0, { key: 'k' }));
      return w.rows.length;
    };
    expect([await rowsAfter(0), await rowsAfter(23), await rowsAfter(4)]).toEqual([1, 1, 2]);
  });

  test('a node refuses the command of another kind of state machine, or stops if that kind has written first', () => {
    const w = new LoneWriter();
    const foreign = () =>
      Buffer.from(w.table.apply({ isTransaction: false } as never, 1)).toString();
    expect(foreign).toThrow('belongs to another state machine');
    w.other('acquire');
    expect(foreign()).toContain('belongs to sqliteDatabase()');
  });

  test('a client that lacks a ROLLBACK is counted once, until it sends one', () => {
    const { failedTransactions } = new LoneWriter().writer;
    const a = { hasFailed: true };
    const b = { hasFailed: true };
    for (const one of [a, b, a]) failedTransactions.add(one);
    expect(failedTransactions.problems).toMatchObject([{ detail: 'Affected clients: 2.' }]);
    a.hasFailed = b.hasFailed = false;
    expect(failedTransactions.problems).toEqual([]);
  });
});
