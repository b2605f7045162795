// An overloaded node serves finite work whole, as 0.8 did, and refuses only requests that have not begun. In virtual time.

import { describe, expect, test, vi } from 'vitest';
import { database, type RequestOptions, withRequest } from '../../../src/library/sqlite/index.ts';
import { virtualCluster } from '../../library/sqlite/virtual-cluster.ts';

const REFUSED = 'OVERLOADED not-applied';

function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'ok',
    ({ code, outcome }) => `${code} ${outcome}`,
  );
}

async function setUp() {
  const { clock, cluster, run } = await virtualCluster(0);
  const node = cluster.node(1);
  const db = database(node);
  await run(db.run('CREATE TABLE t (n)'));
  const read = () => db.values('SELECT count(*) FROM t');
  const write = () => db.run('INSERT INTO t VALUES (1)');
  const request = (callback: () => Promise<unknown>, options: RequestOptions = {}) =>
    outcomeOf(withRequest(node, callback, options));
  /** Fills the queue of results with this much work. */
  const load = (ms: number) =>
    Promise.all(Array.from({ length: ms / 10 }, () => read().then(() => clock.skip(10))));
  /** Timers of the virtual clock would not fire until the queue is empty. */
  const wait = async (ms: number) => {
    for (const until = clock.now() + ms; clock.now() < until; clock.skip(0.5))
      await new Promise<void>(resolve => clock.task(resolve));
  };
  return { clock, wait, node, run, read, write, request, load };
}

describe('an overloaded node', { timeout: 60_000 }, () => {
  test('finishes a job of many items, and meanwhile refuses new requests only', async () => {
    const { wait, run, read, request, load } = await setUp();
    const busy = load(2000);
    const arrivals = async () => {
      await wait(1200);
      const items = Array.from({ length: 1500 }, () => outcomeOf(read()));
      await wait(100);
      return Promise.all([request(read), outcomeOf(read()), ...items]);
    };
    const [ofRequest, ...ofItems] = await run(arrivals());
    expect(ofRequest).toBe(REFUSED);
    expect(new Set(ofItems)).toEqual(new Set(['ok']));
    await run(busy);
  });

  test('serves slow pages in time at twice its capacity, if they have a timeout', async () => {
    const { clock, wait, run, read, request } = await setUp();
    const page = async () => {
      for (let i = 0; i < 3; i++) await read();
      clock.skip(50);
    };
    const from = clock.now();
    const answers = [] as Promise<string>[];
    const arrivals = async () => {
      for (let dueAt = from; dueAt < from + 30_000; dueAt += 25) {
        if (dueAt > clock.now()) await wait(dueAt - clock.now());
        const answer = request(page, { timeoutMs: 1000 });
        answers.push(answer.then(outcome => (clock.now() - dueAt > 10_000 ? 'late' : outcome)));
      }
      return Promise.all(answers);
    };
    const outcomes = await run(arrivals());
    expect(new Set(outcomes)).toEqual(new Set(['ok', REFUSED]));
    expect(outcomes.filter(one => one === 'ok').length).toBeGreaterThan(0.8 * 600);
  });

  test('refuses a late first read only with a timeout, and never after a result or a write', async () => {
    const { wait, node, run, read, write, request, load } = await setUp();
    const limit = { timeoutMs: 100 };
    const later = (call: () => Promise<unknown>) => () => wait(200).then(call);
    const readFirst = request(() => read().then(later(read)).then(write), limit);
    const busy = load(900);
    const outcomes = Promise.all([
      request(read, limit),
      request(() => withRequest(node, read), limit),
      request(later(write), limit),
      request(read),
      request(later(write)),
      readFirst,
      request(() => Promise.all([read(), write()]), limit),
      request(() => Promise.all([write(), withRequest(node, later(write))]), limit),
    ]);
    expect(await run(outcomes)).toEqual([...Array(3).fill(REFUSED), ...Array(5).fill('ok')]);
    await run(busy);
    expect(await run(read())).toEqual([[5]]);
  });

  test("counts a scope's second from its first result", async () => {
    const { node, run, read, request, load } = await setUp();
    const busy = load(1500);
    const barriers = vi.spyOn(node, 'read');
    expect(await run(request(() => read().then(read).then(read)))).toBe('ok');
    expect(barriers).toHaveBeenCalledOnce();
    await run(busy);
  });

  test('throws for a timeout that is no positive number', async () => {
    const { node } = await setUp();
    for (const options of [{ timeoutMs: 0 }, { timeoutMs: '5' }, { timeout: 5 }, 5])
      expect(() => withRequest(node, () => {}, options as never)).toThrow(/timeoutMs/);
  });
});
