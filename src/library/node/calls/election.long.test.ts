import { expect, test } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import type { Lock } from '../../../shared/coordination/locks/lock.ts';

const TTL_MS = 1000;

/** Works until it is told to stop. */
function workOf(id: number, book: string[]) {
  return (leadership: Lock) =>
    new Promise<void>(resolve => {
      book.push(`${id} begins`);
      leadership.signal.addEventListener('abort', () => {
        book.push(`${id} ends`);
        resolve();
      });
    });
}

test('the work goes on where it is won next, and is never done twice at a time', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  const book: string[] = [];
  const stops = [1, 2, 3].map(() => new AbortController());
  const standing: Promise<unknown>[] = [];
  for (const id of [1, 2, 3]) {
    const options = { ttlMs: TTL_MS, signal: stops[id - 1]!.signal };
    standing.push(cluster.node(id).elect('mail', workOf(id, book), options));
    await cluster.clock.advance(50);
  }
  cluster.network.isolate(1);
  await cluster.clock.until(() => book.length === 3);
  cluster.network.healAll();
  await cluster.clock.advance(3 * TTL_MS);
  stops[1]!.abort();
  await cluster.clock.until(() => book.length === 5);
  for (const stop of stops) stop.abort();
  await cluster.run(Promise.all(standing));
  expect(book).toEqual(['1 begins', '1 ends', '2 begins', '2 ends', '3 begins', '3 ends']);
  await cluster.close();
});

test('a node that is closed ends its election without an error, and does not begin the work again', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  const book: string[] = [];
  const ended = cluster.node(1).elect('mail', workOf(1, book), { ttlMs: TTL_MS });
  await cluster.clock.until(() => book.length === 1);
  const waiting = cluster.node(2).elect('mail', () => 'won', { ttlMs: TTL_MS });
  await cluster.stop(1);
  expect(await cluster.run(ended)).toBeUndefined();
  expect(await cluster.run(waiting)).toBe('won');
  expect(book).toEqual(['1 begins', '1 ends']);
  await cluster.close();
});

test('an election ends with what the work returns or throws, and the next one is elected', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  const elect = (id: number, run: (leadership: Lock) => unknown) =>
    cluster.run(cluster.node(id).elect('mail', run, { ttlMs: TTL_MS }));
  const tokens: number[] = [];
  expect(await elect(1, ({ token }) => tokens.push(token))).toBe(1);
  const fail = () => {
    throw new Error('no mail server');
  };
  await expect(elect(2, fail)).rejects.toThrow('no mail server');
  expect(cluster.log.join()).toContain('2 warn this process has left the election "mail"');
  const count = await elect(3, lock => cluster.node(3).propose(5, { lock }));
  expect(count).toBe(5);
  await cluster.close();
});

test('a node whose work fails because it was suspended, and has lost the election, stands again', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  const tokens: number[] = [];
  const work = ({ token }: Lock) => {
    if (tokens.push(token) === 2) return 'done';
    cluster.clock.suspend(TTL_MS);
    throw new Error('what is written under the lock is refused');
  };
  expect(await cluster.run(cluster.node(1).elect('mail', work, { ttlMs: TTL_MS }))).toBe('done');
  expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  await cluster.close();
});

test('with onError, a node campaigns again after a growing delay, which close() ends', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  const failedAt: number[] = [];
  const onError = () => {
    failedAt.push(cluster.clock.now());
    throw new Error('the handler fails too');
  };
  const ended = cluster.node(1).elect('mail', () => Promise.reject('no database'), { onError });
  await cluster.clock.until(() => failedAt.length === 4);
  const seconds = failedAt.slice(1).map((at, i) => Math.round((at - failedAt[i]!) / 1000));
  expect(seconds).toEqual([1, 2, 4]);
  expect(await cluster.run(cluster.node(2).elect('mail', () => 'won'))).toBe('won');

  await cluster.stop(1);
  expect(await cluster.run(ended)).toBeUndefined();
  expect(cluster.clock.now() - failedAt[3]!).toBeLessThan(4000);
  await cluster.close();
});

async function clusterWith(drainMs: number): Promise<NodeCluster> {
  const cluster = new NodeCluster();
  for (const id of [1, 2, 3]) await cluster.start(id, { with: [1, 2, 3], options: { drainMs } });
  await cluster.leader();
  return cluster;
}

test('a drain without jobs ends elections at once, and renews locks until their release', async () => {
  const cluster = await clusterWith(20_000);
  const node = cluster.node(1);
  const book = [] as string[];
  void node.elect('mail', workOf(1, book));
  await cluster.clock.until(() => book.length === 1);
  void cluster.node(2).elect('mail', workOf(2, book));
  const lock = await cluster.run(node.lock('order', { ttlMs: TTL_MS }));

  let isDrained = false;
  node.beginLockDrain();
  void node.finishLockDrain().then(() => (isDrained = true));
  await cluster.clock.advance(5 * TTL_MS);
  expect(book).toEqual(['1 begins', '1 ends', '2 begins']);
  expect([isDrained, lock.signal.aborted]).toEqual([false, false]);
  await cluster.run(lock.release());
  expect(isDrained).toBe(true);
  await cluster.close();
});

test.each([
  ['is never released', 5000, 5000],
  ['is lost', 0, 2 * TTL_MS],
])('a drain ends although a lock %s', async (what, fromMs, untilMs) => {
  const cluster = await clusterWith(5000);
  await cluster.run(cluster.node(1).lock('order', { ttlMs: TTL_MS }));
  if (what === 'is lost') cluster.network.isolate(1);
  const { clock } = cluster;
  const from = clock.now();
  cluster.node(1).beginLockDrain();
  const drained = cluster.node(1).finishLockDrain();
  const tookMs = await cluster.run(drained.then(() => clock.now() - from));
  expect(tookMs).toBeGreaterThanOrEqual(fromMs);
  expect(tookMs).toBeLessThanOrEqual(untilMs);
  const isLogged = cluster.log.join().includes('2 s more (drainMs) for the release of ["order"]');
  expect(isLogged).toBe(what === 'is never released');
  await cluster.close();
});

test('an election that a drain has ended resolves only at close(), or when its own signal is aborted', async () => {
  const cluster = await clusterWith(20_000);
  const node = cluster.node(1);
  const stop = new AbortController();
  const resolved = [] as string[];
  const elect = (name: string, options = {}) =>
    void node.elect(name, workOf(1, []), options).then(() => resolved.push(name));
  elect('mail');
  elect('report', { signal: stop.signal });
  await cluster.clock.advance(500);
  node.beginLockDrain();
  await cluster.run(node.finishLockDrain());
  elect('late');
  await cluster.clock.advance(500);
  expect(resolved).toEqual([]);
  stop.abort();
  await cluster.clock.advance(1);
  expect(resolved).toEqual(['report']);
  await cluster.stop(1);
  expect(resolved.sort()).toEqual(['late', 'mail', 'report']);
  await cluster.close();
});

test('a job or request that is draining can still run work in a new election', async () => {
  const cluster = await clusterWith(20_000);
  cluster.node(1).beginLockDrain();
  expect(await cluster.run(cluster.node(1).elect('report', () => 'sent'))).toBe('sent');
  await cluster.close();
});

test('a drain cuts off no work of a process that always holds some lock', async () => {
  const cluster = await clusterWith(20_000);
  const node = cluster.node(1);
  const { clock } = cluster;
  const sleep = (ms: number) => new Promise<void>(resolve => clock.after(ms, resolve));
  const wasAborted: boolean[] = [];
  const consume = async (name: string, delayMs: number) => {
    await sleep(delayMs);
    for (;;) {
      const lock = await node.lock(name);
      await sleep(3000);
      wasAborted.push(lock.signal.aborted);
      await lock.release();
    }
  };
  const ends = [consume('a', 0), consume('b', 1500)].map(loop => loop.catch(error => error.code));
  await clock.advance(2000);
  node.beginLockDrain();
  await cluster.run(node.finishLockDrain());
  await cluster.stop(1);
  expect(await cluster.run(Promise.all(ends))).toEqual(['STOPPED', 'STOPPED']);
  expect(wasAborted).toEqual(Array(8).fill(false));
  await cluster.close();
});
