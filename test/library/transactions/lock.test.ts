import { describe, expect, test } from 'vitest';
import { retryOptionsOf } from '../../../src/library/node/transactions/request.ts';
import { failure, LoneWriter, outcomeOf, type Scope } from './lone-writer.ts';

describe('a writer', () => {
  test('a writer keeps an idle lock for 100 ms, and only after several batches in a row', async () => {
    const w = new LoneWriter();
    w.other('commit', { takes: true, next: 'free' });
    for (const row of 'abcde') await w.done(w.add(row));
    await w.clock.advance(99);
    expect(w.sent.splice(0).join()).toBe(
      'acquire,free a,acquire,free b,acquire,free c,acquire,pass d,pass e',
    );
    await w.clock.advance(60);
    expect(w.sent).toEqual(['release']);
  });

  test('a writer gives an idle lock to a waiter at once', async () => {
    const w = new LoneWriter();
    for (const row of 'ab') await w.done(w.add(row));
    w.other('acquire');
    await w.clock.advance(1);
    expect(w.table.lock.holder).toEqual([2, 7]);
  });

  test.each([
    [1000, 0, 1550],
    [3000, 0, 3050],
    [1000, 1000, 2550],
  ])(
    'a writer takes over from a silent holder: election %d ms, hold %d ms',
    async (electionMs, holdMs, ms) => {
      const w = new LoneWriter(electionMs);
      w.heldElsewhere(holdMs);
      await w.clock.advance(500);
      expect(500 + (await w.msOf(w.add('a')))).toBe(ms + 2);
      expect(w.sent).toEqual(['acquire', 'takeOver', 'free a']);
      expect(w.writer.waits).toEqual({ count: 1, ms: ms - 499 });
    },
  );

  test('a writer takes over from a removed member at once, whatever its hold', async () => {
    const w = new LoneWriter();
    w.heldElsewhere(600_000);
    const call = w.add('a');
    await w.clock.advance(5000);
    expect(w.sent).toEqual(['acquire']);
    w.cluster.removed = 2;
    expect(await w.msOf(call)).toBeLessThan(100);
    expect(w.sent).toEqual(['acquire', 'takeOver', 'free a']);
  });

  test.each(['a renewal', 'a new leader', 'a time without a leader'])(
    "a waiter measures the holder's silence again after %s",
    async event => {
      const w = new LoneWriter();
      w.heldElsewhere(0);
      w.cluster.hasLeader = event !== 'a time without a leader';
      const call = w.add('a');
      await w.clock.advance(1000);
      w.cluster.hasLeader = true;
      if (event === 'a renewal') w.other('commit', { next: 'keep' });
      if (event === 'a new leader') w.writer.leaderChanged();
      expect(await w.msOf(call)).toBe(1552);
    },
  );

  test('a restarted node frees the lock of its earlier process, even if it has no transaction', async () => {
    const w = new LoneWriter();
    w.other('acquire', {}, 1);
    await w.clock.advance(5);
    expect(w.sent).toEqual(['takeOver', 'release']);
  });

  test.each(['its start', 'a snapshot'])(
    'a node finds the lock of its earlier process at %s',
    async event => {
      const earlier = new LoneWriter();
      const w = new LoneWriter();
      earlier.writer.stop(null);
      earlier.other('acquire', {}, 1);
      for (const [name, bytes] of earlier.names) w.names.set(name, bytes);
      if (event === 'its start') w.table.onChanged = () => {};
      w.table.load();
      if (event === 'its start') w.writer.begin();
      await w.clock.advance(5);
      expect(w.sent).toEqual(['takeOver', 'release']);
    },
  );

  test('a writer runs no transaction on a version whose release may still be applied', async () => {
    const w = new LoneWriter();
    for (const row of 'ab') await w.done(w.add(row));
    w.sent.length = 0;
    w.error = failure('TIMEOUT', 'unknown');
    w.other('acquire');
    await w.clock.advance(2);
    w.error = null;
    const call = w.add('c');
    await w.clock.advance(100);
    w.other('release');
    await w.done(call);
    expect(w.sent).toEqual(['release', 'release', 'acquire', 'pass c']);
  });

  test('a writer uses a lock that it was granted although its request has failed', async () => {
    const w = new LoneWriter();
    w.error = failure('TIMEOUT', 'unknown');
    const call = w.add('a');
    await w.clock.advance(60);
    w.error = null;
    w.other('acquire', { writer: [1, 0] });
    expect([await w.msOf(call), w.sent]).toEqual([1, ['acquire', 'pass a']]);
  });

  test('a writer asks again at once when a takeover has dropped it from the queue', async () => {
    const w = new LoneWriter();
    w.heldElsewhere();
    void w.add('a');
    await w.clock.advance(10);
    w.other('acquire', { expired: w.table.lock.version }, 3);
    await w.clock.advance(1);
    expect(w.table.lock).toMatchObject({ holder: [3, 7], waiting: [[1, 0]] });
  });

  test('a writer sends nothing before a read has shown the format of the cluster', async () => {
    const w = new LoneWriter();
    w.cluster.readError = failure('NO_LEADER');
    const call = w.writer.runStatements(scope => scope.use(draft => draft.added.push('a')));
    await w.clock.advance(200);
    expect(w.sent).toEqual([]);
    w.cluster.readError = null;
    await w.done(call);
    expect(w.rows).toEqual(['a']);
  });

  test('a writer refuses a transaction while its node is out of service', async () => {
    const w = new LoneWriter();
    w.cluster.outage = failure('NO_LEADER');
    expect([await w.done(w.add('a')), w.sent]).toEqual(['NO_LEADER not-applied', []]);
  });

  test.each(['idle', 'stopped'])('a writer has no timer while it is %s', async state => {
    const w = new LoneWriter();
    if (state === 'stopped') w.heldElsewhere();
    void w.add('a');
    await w.clock.advance(200);
    if (state === 'stopped') w.writer.stop(null);
    w.clock.firedTimers = 0;
    await w.clock.advance(200);
    expect(w.clock.firedTimers).toBe(0);
  });

  test('a writer asks again after a pause, or as soon as a leader is reached', async () => {
    const w = new LoneWriter();
    w.error = failure('NO_LEADER');
    const call = w.add('a');
    await w.clock.advance(110);
    expect(w.sent).toEqual(['acquire', 'acquire']);
    w.error = null;
    w.writer.leaderReached();
    expect(await w.msOf(call)).toBe(2);
  });

  test('a writer whose first read has failed asks again at its next tick', async () => {
    const w = new LoneWriter();
    w.cluster.readError = failure('NO_LEADER');
    void w.add('a');
    await w.clock.advance(49);
    w.cluster.readError = null;
    await w.clock.advance(1);
    expect(w.sent).toEqual(['acquire']);
  });

  test('an error that is not transient fails the waiting transactions as not applied', async () => {
    const w = new LoneWriter();
    w.error = failure('STOPPED', 'unknown');
    const call = w.add('a');
    expect([(await w.msOf(call)) < 200, await call]).toEqual([true, 'STOPPED not-applied']);
  });

  test('the leader releases absent writers once, waiters first, and retries only at the next report', async () => {
    const w = new LoneWriter();
    const report = () =>
      w.writer.presenceChanged(
        new Map([
          [2, { isGone: true, ms: Infinity }],
          [3, { isGone: true, ms: 200 }],
        ]),
      );
    w.heldElsewhere();
    for (const node of [3, 4]) w.other('acquire', {}, node);
    w.error = failure('TIMEOUT');
    report();
    report();
    await w.clock.advance(20);
    expect(w.sent).toHaveLength(2);
    w.error = null;
    report();
    await w.clock.advance(5);
    // Their commands may still be in the log, also while a release is in flight.
    w.other('acquire', {}, 3);
    await w.clock.settle();
    w.other('acquire', {}, 2);
    await w.clock.advance(5);
    expect(w.table.lock).toMatchObject({ holder: [4, 7], waiting: [] });
  });

  test.each([
    [1500, 0, true, 2],
    [1501, 0, true, 3],
    [1501, 0, false, 2],
    [1501, 9000, true, 2],
  ])(
    'the leader releases a silent holder only if a node waits: %d ms, hold %d ms, waiter %s',
    async (ms, holdMs, hasWaiter, holder) => {
      const w = new LoneWriter();
      w.heldElsewhere(holdMs);
      if (hasWaiter) w.other('acquire', {}, 3);
      w.writer.presenceChanged(
        new Map([
          [2, { isGone: false, ms }],
          [3, { isGone: false, ms: 1500 }],
        ]),
      );
      await w.clock.advance(5);
      expect(w.table.lock.holder).toEqual([holder, 7]);
    },
  );
});

describe('the wait for the lock', () => {
  test.each([
    [{}, 6000],
    [{ holdMs: 3000 }, 7000],
    [{ timeoutMs: 100 }, 100],
    [{ timeoutMs: 101 }, 150],
  ])(
    'the wait for the lock ends with %j, and the node then leaves the queue',
    async (options, ms) => {
      const w = new LoneWriter();
      w.heldElsewhere();
      expect(await w.msOf(w.add('a', 0, options))).toBe(ms);
      await w.clock.advance(5);
      expect(w.table.lock.waiting).toEqual([]);
    },
  );

  test.each<[RegExp, (w: LoneWriter) => unknown]>([
    [/^LOCK_HELD.*app-2\. /, w => w.heldElsewhere(0)],
    [/^LOCK_HELD.*up to 60000 ms/, w => w.heldElsewhere()],
    [/^NO_LEADER.*majority/, w => Object.assign(w.cluster, { hasLeader: false, delayMs: 500 })],
    [/^OVERLOADED.*the log says no/, w => (w.error = failure('OVERLOADED'))],
    [/^TIMEOUT/, w => (w.cluster.delayMs = 500)],
    [
      /^LOCK_HELD/,
      w => [
        w.heldElsewhere(),
        (w.error = failure('TIMEOUT')),
        w.clock.after(20, () => (w.error = null)),
      ],
    ],
  ])('the error of a wait that times out names its cause: %s', async (text, arrange) => {
    const w = new LoneWriter();
    arrange(w);
    await expect(w.done(w.writer.run(() => {}, { timeoutMs: 200 }))).rejects.toThrow(text);
  });

  test.each([
    [2, 'held by app-1'],
    [3, 'overloaded'],
  ])('a wait counts as overload after several batches of its own node: %d', async (count, text) => {
    const w = new LoneWriter();
    await w.done(w.add('a'));
    for (let i = 0; i <= count; i++) void w.add('b', i < count ? 30 : 400);
    await expect(w.done(w.writer.run(() => {}, { timeoutMs: 200 }))).rejects.toThrow(text);
  });

  test('the error of a wait names an announced hold, also after many batches', async () => {
    const w = new LoneWriter();
    for (const _ of [1, 2, 3]) void w.add('a', 30);
    void w.add('b', 400, { holdMs: 900 });
    await expect(w.done(w.writer.run(Number, { timeoutMs: 200 }))).rejects.toThrow('up to 900 ms');
  });

  test('a wait does not raise WRITE_LOCK_HELD while the lock is free', () => {
    const w = new LoneWriter();
    void w.add('a');
    w.clock.skip(5001);
    expect(w.writer.problems).toEqual([]);
  });

  test('a wait raises WRITE_LOCK_HELD after five seconds, unless the cluster has no leader', async () => {
    const w = new LoneWriter();
    w.heldElsewhere();
    const counts = [w.writer.problems.length];
    void w.add('a');
    for (const ms of [5000, 1]) {
      w.clock.skip(ms);
      counts.push(w.writer.problems.length);
    }
    w.cluster.hasLeader = false;
    expect([...counts, w.writer.problems.length]).toEqual([0, 0, 1, 0]);
  });

  test('the wait for the lock ends when its signal is aborted', async () => {
    const w = new LoneWriter();
    const controller = new AbortController();
    w.heldElsewhere();
    w.clock.after(10, () => controller.abort());
    expect(await w.done(w.add('a', 0, { signal: controller.signal }))).toBe('ABORTED not-applied');
  });

  test('up to 10,000 transactions can wait for the lock', async () => {
    const { writer } = new LoneWriter();
    for (let i = 0; i < 10_000; i++) void writer.run(Number);
    expect(await outcomeOf(writer.run(Number))).toBe('OVERLOADED not-applied');
  });
});

describe('close()', () => {
  test('close() lets accepted transactions finish, refuses new ones, and releases the lock at once', async () => {
    const w = new LoneWriter();
    await w.done(w.add('a'));
    void w.add('b', 30);
    const closed = w.writer.close();
    expect(await w.add('c')).toBe('STOPPED not-applied');
    expect([await w.msOf(closed), w.rows, w.table.lock.holder]).toEqual([33, ['a', 'b'], null]);
    expect(await w.msOf(new LoneWriter().writer.close())).toBe(0);
  });

  test.each([
    [1, 2001],
    [900, 2500],
  ])(
    'close() aborts transactions after two seconds, and waits half a second for a release that takes %d ms',
    async (delayMs, ms) => {
      const w = new LoneWriter();
      const calls = Promise.all([w.add('a', 4000), w.add('b')]);
      w.clock.after(1999, () => (w.cluster.delayMs = delayMs));
      expect([await w.msOf(w.writer.close()), w.sent.at(-1)]).toEqual([ms, 'release']);
      expect(await w.done(calls)).toEqual(Array(2).fill('STOPPED not-applied'));
    },
  );

  test('close() does not wait for the release of the lock if the cluster has no leader', async () => {
    const w = new LoneWriter();
    Object.assign(w.cluster, { hasLeader: false, delayMs: 9000 });
    void w.add('a');
    expect(await w.msOf(w.writer.close())).toBe(2000);
  });

  test('a stop fails all transactions and sends no more commands, so close() returns at once', async () => {
    const w = new LoneWriter();
    const calls = [w.add('a', 100), w.add('b')];
    await w.clock.advance(5);
    w.writer.stop(null);
    expect(await Promise.all([...calls, w.add('c')])).toEqual(Array(3).fill('STOPPED not-applied'));
    await w.writer.close();
    await w.clock.advance(200);
    expect(w.sent).toEqual(['acquire']);
  });
});

describe('single statements', () => {
  async function caughtUp() {
    const w = new LoneWriter();
    await w.done(w.add('0'));
    w.sent.length = 0;
    const run = (
      row: string,
      meanwhile: (scope: Scope) => unknown = () => {},
      signal?: AbortSignal,
    ) =>
      outcomeOf(
        w.writer.runStatements(async scope => {
          await scope.use(draft => draft.added.push(row));
          await meanwhile(scope);
        }, signal),
      );
    return { w, run };
  }

  test.each([
    [{}, 'takes queue a b,pass c'],
    [{ hasLeader: false }, 'acquire,pass a b c'],
  ])(
    'single statements take a free lock with their commit, but callbacks ask for it first: %j',
    async (facts, sent) => {
      const { w, run } = await caughtUp();
      Object.assign(w.cluster, facts);
      await w.done(Promise.all([run('a'), run('b'), w.add('c')]));
      expect(w.sent.join()).toBe(sent);
    },
  );

  test('single statements that another node has overtaken run again under the lock, before later ones', async () => {
    const { w, run } = await caughtUp();
    w.cluster.delayMs = 600;
    void run('a');
    await w.clock.settle();
    w.other('commit', { takes: true, next: 'free', writes: ['x'] });
    await w.done(run('b'));
    expect([w.sent, w.rows.join('')]).toEqual([['takes free a', 'free a b'], '0xab']);
  });

  test.each([
    [499, 'free a'],
    [500, 'keep 60000'],
  ])(
    'single statements that lose the lock after %d ms get a hold only if they were slow',
    async (ms, command) => {
      const { w, run } = await caughtUp();
      let runs = 0;
      const once = () => {
        if (++runs > 1) return;
        w.other('commit', { takes: true, next: 'free' });
        w.clock.skip(ms);
      };
      expect(await w.done(run('a', once))).toBeUndefined();
      expect([w.sent.slice(0, 2), w.warnings]).toEqual([['acquire', command], []]);
    },
  );

  test('single statements get no hold for a slow commit', async () => {
    const { w, run } = await caughtUp();
    Object.assign(w.cluster, { hasLeader: false, delayMs: 600 });
    const call = run('a');
    await w.clock.advance(0);
    w.cluster.hasLeader = true;
    await w.clock.advance(700);
    w.takeOver();
    w.other('release');
    await w.done(call);
    expect(w.sent).toEqual(['acquire', 'pass a', 'acquire', 'pass a']);
  });

  test('single statements that exceed the hold run again with a longer one, without a warning', async () => {
    const { w, run } = await caughtUp();
    expect(await w.done(run('a', () => w.clock.skip(5001)))).toBeUndefined();
    expect([w.rows, w.warnings]).toEqual([['0', 'a'], []]);
  });

  test('single statements whose commit is refused after a stop fail, and do not queue again', async () => {
    const { w, run } = await caughtUp();
    const call = run('a');
    await w.clock.settle();
    w.other('commit', { takes: true, next: 'free' });
    w.writer.stop(null);
    expect(await w.done(call)).toBe('STOPPED not-applied');
  });

  test('single statements that ran without the lock are not run again after an unknown outcome', async () => {
    const { w, run } = await caughtUp();
    w.error = failure('STOPPED', 'unknown');
    expect(await w.done(run('a'))).toBe('STOPPED unknown');
    w.error = null;
    await w.done(run('b'));
    expect(w.sent).toEqual(['takes free a', 'acquire', 'pass b']);
  });

  test('single statements keep their order if a later one learns of the refusal first', async () => {
    const { w, run } = await caughtUp();
    let runs = 0;
    const overtake = () => ++runs === 1 && w.other('commit', { takes: true, next: 'free' });
    await w.done(Promise.all([run('a'), run('b', overtake)]));
    expect(w.rows.join('')).toBe('0ab');
  });

  test('single statements get no second attempt after their own error, or with an aborted signal', async () => {
    const { w, run } = await caughtUp();
    let runs = 0;
    expect(await w.done(run('a', () => Promise.reject(new Error(`run ${++runs}`))))).toBe('run 1');
    expect(await w.done(run('a', undefined, AbortSignal.abort()))).toBe('ABORTED not-applied');
  });

  test.each([
    [failure('LOCK_LOST'), 499, {}],
    [failure('TIMEOUT'), 499, null],
    [failure('TIMEOUT'), 20_000, { holdMs: 80_000 }],
    [failure('TIMEOUT'), 900_000, { holdMs: 600_000 }],
    [failure('TIMEOUT', 'unknown'), 900, null],
    [failure('STOPPED'), 900, null],
    [Object.assign(new Error('mine'), { code: 'LOCK_LOST', outcome: 'not-applied' }), 0, null],
  ])(
    'single statements are retried only if nothing was applied: %s after %d ms',
    (error, ms, options) => {
      expect(retryOptionsOf(error, ms)).toEqual(options);
    },
  );
});
