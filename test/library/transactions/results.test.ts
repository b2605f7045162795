import { describe, expect, test } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { RequestScope } from '../../../src/library/node/runtime/request-scope.ts';
import { LoneWriter, outcomeOf } from './lone-writer.ts';

const ownerOf = (group: Set<() => void>) => ({
  group,
  barriers: new Set<Promise<unknown>>(),
  writes: () => 0,
  hasResult: () => true,
  timeoutMs: () => Infinity,
});

/** A node whose barrier takes a millisecond. */
function reading() {
  const w = new LoneWriter();
  const node = {
    barriers: 0,
    isClosing: false,
    writer: w.writer,
    inspector: { clock: w.clock },
    localRead: <T>(query: (rows: string[]) => T) => query(w.rows),
    async read<T>(query: (rows: string[]) => T) {
      node.barriers += 1;
      await barrier();
      return query(w.rows);
    },
  };
  let next: Promise<void> | null = null;
  const barrier = () => (next ??= pause(w.clock, 1).finally(() => (next = null)));
  const { results } = w.writer;
  const count =
    (ms = 0) =>
    (rows: string[]) => {
      w.clock.skip(ms);
      return rows.length;
    };
  return { w, node, results, count, read: (ms = 0) => results.read(node, count(ms)) };
}

describe('results', () => {
  test('the queue lets other work run after each 5 ms of results', async () => {
    const { w, read } = reading();
    const turnsAfter = new Set<number>();
    let delivered = 0;
    const render = () => {
      w.clock.skip(1);
      if (delivered++ % 5 === 0) w.clock.task(() => turnsAfter.add(delivered));
    };
    await w.done(Promise.all(Array.from({ length: 12 }, () => read().then(render))));
    expect([...turnsAfter]).toEqual([5, 10, 12]);
  });

  test('results do not overtake a caller that pauses', async () => {
    const { w, results, read } = reading();
    const first = read()
      .then(() => results.pause())
      .then(() => w.rows.push('a'));
    expect(await w.done(Promise.all([first, read()]))).toEqual([1, 1]);
  });

  test('results of reads that precede a write are computed at their barrier, for up to 5 ms of each turn', async () => {
    const { w, results, read } = reading();
    for (const _ of [1, 2]) {
      w.rows.length = 0;
      const reads = Array.from({ length: 7 }, () => read(1));
      void results.write(async () => reads[0]!.then(() => w.rows.push('a')));
      expect(await w.done(Promise.all(reads))).toEqual([0, 0, 0, 0, 0, 1, 1]);
    }
  });

  test('a read gets a new barrier if the state was replaced while its result waited', async () => {
    const { w, node, read } = reading();
    void read().then(() => w.writer.restored());
    expect([await w.done(read()), node.barriers]).toEqual([0, 3]);
  });

  test('no write comes between the reads of one group, and each read gets its own error', async () => {
    const { w, node, results, count } = reading();
    const group = new Set<() => void>();
    const reads = [count(), () => JSON.parse('{'), count()].map(query =>
      results.read(node, query, ownerOf(group)).catch(() => 'error'),
    );
    void reads[0]!.then(() => w.rows.push('a'));
    expect([await w.done(Promise.all(reads)), group.size]).toEqual([[0, 'error', 0], 0]);
  });

  test.each([
    [1000, 1003, 0],
    [1001, 1002, 0],
    [1001, 1003, 'OVERLOADED not-applied'],
  ])(
    'while results are late, new requests are refused after 1,000 more, and no other call is: %d ms, %d waiting',
    async (ms, size, outcome) => {
      const { w, node, results } = reading();
      const write = () => results.write(async () => 0);
      const request = () => new RequestScope(node as never);
      let resumed!: Promise<void>;
      const first = write().then(() => void (resumed = results.pause()));
      const second = write();
      void write();
      const follower = second.then(() => [write(), write()][1]);
      await first;
      for (let waiting = 2; waiting < size; waiting++) void write();
      await w.clock.turn();
      w.clock.skip(ms);
      const calls = [request().read(() => 0), request().write(async () => 0)].map(outcomeOf);
      expect(await w.done(Promise.all([...calls, follower, resumed]))).toEqual([
        outcome,
        outcome,
        0,
        undefined,
      ]);
    },
  );

  test('a write is refused once the oldest result has waited for longer than its timeout', async () => {
    const { w, results } = reading();
    void results.pause();
    void results.write(async () => {});
    await w.clock.turn();
    w.clock.skip(100);
    expect(() => results.checkDelay(100)).not.toThrow();
    w.clock.skip(1);
    expect(() => results.checkDelay(100)).toThrow("more than the request's 100 ms");
  });

  test('results are computed before the database closes', async () => {
    const { w, read } = reading();
    void read().then(() => {
      void w.writer.close();
      w.rows.push('closed');
    });
    expect(await w.done(read())).toBe(0);
  });

  test('results of a closing node are computed at their barrier', async () => {
    const { w, node, results, count } = reading();
    results.close();
    const read = (query: (rows: string[]) => unknown) =>
      node.read(query).finally(() => w.rows.push('closed'));
    expect(await w.done(results.read({ ...node, read } as typeof node, count()))).toBe(0);
  });

  test.each(['close', 'stop'] as const)(
    'results all arrive in one turn after %s(), also behind a caller that pauses',
    async end => {
      const { w, results } = reading();
      let delivered = 0;
      const render = () => [w.clock.skip(1), delivered++];
      void results.pause();
      for (let i = 0; i < 200; i++) void results.write(async () => {}).then(render);
      await w.clock.turn();
      expect(delivered).toBe(0);
      void w.writer[end](null);
      expect(await new Promise(resolve => w.clock.task(() => resolve(delivered)))).toBe(200);
    },
  );

  test('up to 100,000 results can wait for their callers', async () => {
    const { w, results } = reading();
    const write = () => results.write(async () => {});
    void results.pause();
    for (let i = 1; i < 100_000; i++) void write();
    const outcomes: unknown[] = [];
    for (const _ of [1, 2]) {
      await w.clock.turn();
      void outcomeOf(write()).then(outcome => outcomes.push(outcome));
    }
    await w.clock.turn();
    expect(outcomes).toEqual(['OVERLOADED not-applied']);
  });

  test('results of a group see one state, also if a write was called after some of them', async () => {
    const { w, node, results, count } = reading();
    const group = new Set<() => void>();
    const first = results.read(node, count(), ownerOf(group));
    void results.write(async () => {});
    const second = results.read(node, count(), ownerOf(group));
    void node.read(() => w.rows.push('a'));
    expect(await w.done(Promise.all([first, second]))).toEqual([1, 1]);
  });

  test('the newest request stays covered when the slower barrier of an earlier request ends', async () => {
    const { w, node, results, count, read } = reading();
    const slowly = (query: (rows: string[]) => unknown) =>
      pause(w.clock, 5).then(() => query(w.rows));
    const slow = results.read({ ...node, read: slowly } as typeof node, count());
    results.requestBegins();
    await w.done(Promise.all([slow, read()]));
    expect(results.coversAllRequests).toBe(true);
  });

  test('results arrive also on a clock without tasks', async () => {
    const { w, read } = reading();
    Object.assign(w.clock, { task: undefined });
    expect(await w.done(read())).toBe(0);
  });

  test('a read that has moved to another node gets its result from that node', async () => {
    const { w, node, results, count } = reading();
    results.requestBegins();
    expect(
      await w.done(results.read({ ...node, read: async query => query(['a', 'b']) }, count())),
    ).toBe(2);
    expect(results.coversAllRequests).toBe(false);
  });
});

describe('the second read of a request', () => {
  type Parts = ReturnType<typeof reading>;

  test.each<[string, number, (parts: Parts) => unknown]>([
    ['20 ms of work', 1, ({ w }) => w.clock.skip(20)],
    ['longer work', 2, ({ w }) => w.clock.skip(21)],
    ['a timer', 2, ({ w }) => pause(w.clock, 1)],
    ['the result of another caller', 2, ({ results }) => results.write(async () => {})],
    ['a newer request', 2, ({ node }) => new RequestScope(node as never)],
    ['a lock', 2, ({ w }) => w.cluster.lockRequests++],
    ['a lock and a replaced state', 2, ({ w }) => [w.cluster.lockRequests++, w.writer.restored()]],
    ['a stop', 2, ({ w }) => w.writer.stop(null)],
    ['close()', 2, ({ node }) => (node.isClosing = true)],
  ])('after %s, two reads of a request need %d barriers', async (_, barriers, between) => {
    const parts = reading();
    const scope = new RequestScope(parts.node as never);
    await parts.w.done(
      scope
        .read(Number)
        .then(() => between(parts))
        .then(() => scope.read(Number)),
    );
    expect(parts.node.barriers).toBe(barriers);
  });

  test.each([
    [900, 2],
    [1000, 3],
  ])(
    'the second read of a request is local only within a second of the first result: %d ms',
    async (ms, barriers) => {
      const { w, node } = reading();
      const scope = new RequestScope(node as never);
      w.clock.skip(5000);
      await w.done(scope.read(Number));
      w.clock.skip(ms);
      await w.done(scope.read(Number).then(() => scope.read(Number)));
      expect(node.barriers).toBe(barriers);
    },
  );
});
