// Locks over whole clusters in virtual time: at most one holder at a time, whatever happens to it.

import { expect, test } from 'vitest';
import { NodeCluster } from '../../../../test/support/node-cluster.ts';
import { sampledInCi } from '../../../../test/support/proof.ts';
import { seededRandom } from '../../../../test/support/virtual-clock.ts';
import type { Lock } from '../../../shared/coordination/locks/lock.ts';

const TTL_MS = 1000;

async function threeNodes(): Promise<NodeCluster> {
  const cluster = new NodeCluster();
  await cluster.found(1, 2, 3);
  return cluster;
}

function take(cluster: NodeCluster, id: number, waitMs = 10_000): Promise<Lock> {
  return cluster.node(id).lock('a', { ttlMs: TTL_MS, waitMs });
}

function isHeld(lock: Lock): boolean {
  try {
    lock.check();
    return true;
  } catch {
    return false;
  }
}

test('one at a time holds a lock, in order of arrival', async () => {
  const cluster = await threeNodes();
  const first = await cluster.run(take(cluster, 1));
  const waiting = take(cluster, 2);
  await expect(cluster.run(take(cluster, 3, 100))).rejects.toMatchObject({
    code: 'LOCK_HELD',
    message: expect.stringContaining('node 1'),
  });
  await cluster.clock.advance(5 * TTL_MS);
  expect(isHeld(first)).toBe(true);
  await cluster.run(first.release());
  const second = await cluster.run(waiting);
  expect(second.token).toBeGreaterThan(first.token);
  expect([isHeld(first), isHeld(second)]).toEqual([false, true]);
  await cluster.run(second.release());
  await cluster.close();
});

test('a holder that is cut off is told before the next one has the lock, whoever leads', async () => {
  const cluster = await threeNodes();
  for (const isLeader of [true, false, true]) {
    const leader = await cluster.leader();
    const holder = isLeader ? leader.id : (leader.id % 3) + 1;
    const former = await cluster.run(take(cluster, holder));
    let toldAt = 0;
    former.signal.addEventListener('abort', () => {
      toldAt = cluster.clock.now();
    });
    const next = take(cluster, (holder % 3) + 1);
    await cluster.clock.advance(100);
    cluster.network.isolate(holder);
    const lock = await cluster.run(next);
    expect(toldAt).toBeGreaterThan(0);
    expect(toldAt).toBeLessThan(cluster.clock.now());
    expect(former.signal.reason).toMatchObject({ code: 'LOCK_LOST' });
    expect(lock.token).toBeGreaterThan(former.token);
    cluster.network.healAll();
    await cluster.run(Promise.all([lock.release(), former.release()]));
  }
  await cluster.close();
});

test('after the death of a holder that leads, the next one has the lock within a second of its time', async () => {
  const cluster = await threeNodes();
  const leader = await cluster.leader();
  await cluster.run(take(cluster, leader.id));
  const others = [1, 2, 3].filter(id => id !== leader.id);
  const next = Promise.race(others.map(id => take(cluster, id)));
  await cluster.clock.advance(2 * TTL_MS);
  const diedAt = cluster.clock.now();
  cluster.nodes.delete(leader.id);
  await cluster.run(leader.kill());
  await cluster.run(next);
  expect(cluster.clock.now() - diedAt).toBeLessThan(TTL_MS + 1000);
  await cluster.close();
});

test('a holder whose event loop or machine stood still finds out by check()', async () => {
  const cluster = await threeNodes();
  const { clock } = cluster;
  for (const standStill of [() => clock.skip(TTL_MS), () => clock.suspend(TTL_MS)]) {
    const lock = await cluster.run(take(cluster, 1));
    lock.check();
    standStill();
    expect(lock.signal.aborted).toBe(false);
    expect(() => lock.check()).toThrow('LOCK_LOST');
    expect(lock.signal.aborted).toBe(true);
    await cluster.run(lock.release());
  }
  await cluster.close();
});

test('a holder is told as soon as its machine goes on after it was suspended', async () => {
  const cluster = await threeNodes();
  const lock = await cluster.run(cluster.node(1).lock('a', { ttlMs: 10 * TTL_MS }));
  cluster.clock.suspend(10 * TTL_MS);
  await cluster.clock.advance(250);
  expect(lock.signal.reason).toMatchObject({ code: 'LOCK_LOST' });
  await cluster.run(lock.release());
  await cluster.close();
});

test('a lock is never that of an election or a schedule, whatever its name', async () => {
  const cluster = new NodeCluster();
  await cluster.found(1);
  const node = await cluster.leader();
  const names = ['elections/boss', 'schedules/job', 'locks/elections/boss', 'boss'];
  const locks = await cluster.run(Promise.all(names.map(name => node.lock(name))));
  const elected = await cluster.run(
    node.elect('boss', async leadership => {
      await node.propose(1, { lock: leadership });
      return leadership.token;
    }),
  );
  const tokens = locks.map(({ token }) => token);
  expect(elected).toBeGreaterThan(Math.max(...tokens));
  for (const lock of locks) expect(await cluster.run(node.propose(1, { lock }))).toBeGreaterThan(1);
  await cluster.close();
});

test('a command of a former holder is refused on every node', async () => {
  const cluster = await threeNodes();
  const former = await cluster.run(take(cluster, 1));
  expect(await cluster.run(cluster.node(1).propose(1, { lock: former }))).toBe(1);
  await cluster.run(former.release());
  const lock = await cluster.run(take(cluster, 2));
  for (const id of [1, 2, 3]) {
    await expect(
      cluster.run(cluster.node(id).propose(100, { lock: former })),
    ).rejects.toMatchObject({ code: 'LOCK_LOST', outcome: 'not-applied' });
  }
  expect(await cluster.run(cluster.node(3).propose(1, { lock }))).toBe(2);
  await cluster.clock.advance(100);
  expect([1, 2, 3].map(id => cluster.node(id).localRead(({ value }) => value))).toEqual([2, 2, 2]);
  await cluster.run(lock.release());
  await cluster.close();
});

test('changes() shows the commands under a lock, and nothing of the lock', async () => {
  const cluster = await threeNodes();
  const changes = cluster.node(2).changes();
  const lock = await cluster.run(take(cluster, 1));
  await cluster.run(cluster.node(1).propose(5, { lock }));
  await cluster.run(lock.release());
  await cluster.run(cluster.node(1).propose(6));
  const seen = [await cluster.run(changes.next()), await cluster.run(changes.next())];
  expect(seen.map(({ value }) => value?.command)).toEqual([5, 6]);
  await cluster.close();
});

test('a wait ends when its signal says so, and leaves the line', async () => {
  const cluster = await threeNodes();
  const lock = await cluster.run(take(cluster, 1));
  const stop = new AbortController();
  const waiting = cluster.node(2).lock('a', { ttlMs: TTL_MS, signal: stop.signal });
  await cluster.clock.advance(50);
  stop.abort('enough');
  await expect(cluster.run(waiting)).rejects.toMatchObject({ code: 'ABORTED', cause: 'enough' });
  await cluster.clock.advance(50);
  await cluster.run(lock.release());
  const before = cluster.clock.now();
  const next = await cluster.run(take(cluster, 3));
  expect(cluster.clock.now() - before).toBeLessThan(100);
  await cluster.run(next.release());
  await cluster.close();
});

test('a node that is closed tells its holders first, and the next one need not wait', async () => {
  const cluster = await threeNodes();
  const lock = await cluster.run(take(cluster, 1));
  lock.signal.addEventListener('abort', () => void lock.release());
  const before = cluster.clock.now();
  await cluster.stop(1);
  const next = await cluster.run(take(cluster, 2));
  expect(cluster.clock.now() - before).toBeLessThan(TTL_MS);
  await cluster.run(next.release());
  await cluster.close();
});

test('without a majority a lock says that nobody leads, not that somebody has it', async () => {
  const cluster = await threeNodes();
  const leader = await cluster.leader();
  cluster.network.isolate(leader.id);
  const one = cluster.run(leader.lock('a', { waitMs: 3000 }));
  await expect(one).rejects.toMatchObject({ code: expect.stringMatching(/LEADER|TIMEOUT/) });
  cluster.network.healAll();
  await cluster.close();
});

test('a lock asks for what it needs', async () => {
  const cluster = await threeNodes();
  const node = cluster.node(1);
  const wrong = [
    node.lock(''),
    node.lock('a', { ttlMs: 10 }),
    node.lock('a', { waitMs: Number.NaN }),
    node.lock('a', { ttlMs: '5000' as never }),
    node.lock('a', { waitMs: '0' as never }),
    node.lock('a', { signal: new AbortController() as never }),
    node.lock('a', { ttl: 5000 } as never),
    node.lock('a', 5000 as never),
    node.elect('a', () => 1, { waitMs: 0 } as never),
    node.elect(undefined as never, () => 1),
    node.elect('a', undefined as never),
    node.propose(1, { timeoutMs: '5000' as never }),
  ];
  for (const call of wrong) await expect(call).rejects.toMatchObject({ code: 'INVALID_OPTION' });
  // A refused call leaves no claim in the line.
  const promise = cluster.node(2).lock('a', { waitMs: 0 });
  const unawaited = promise as unknown as Lock;
  await expect(node.propose(1, { lock: unawaited })).rejects.toThrow('await node.lock');
  const lock = await cluster.run(promise);
  await expect(node.propose(1, lock)).rejects.toThrow('there is no option name');
  expect(node.localRead(({ value }) => value)).toBe(0);
  await cluster.run(lock.release());
  await cluster.close();
});

/** Locks, works under the lock and releases it, over and over, on a node that may die meanwhile. */
async function worker(cluster: NodeCluster, id: number, book: Lock[], workMs: () => number) {
  while (workMs() > 0) {
    const node = cluster.nodes.get(id);
    try {
      const lock = await node!.lock('a', { ttlMs: TTL_MS });
      book.push(lock);
      try {
        await node!.propose(1, { lock, timeoutMs: 500 });
        await new Promise<void>(resolve => void cluster.clock.after(workMs(), resolve));
      } finally {
        await lock.release();
      }
    } catch {
      await new Promise<void>(resolve => void cluster.clock.after(50, resolve));
    }
  }
}

test.each(sampledInCi([1, 2, 3], seed => seed === 1))(
  'never two hold a lock while nodes die, are cut off and stand still (%i)',
  { timeout: 120_000 },
  async seed => {
    const cluster = new NodeCluster(undefined, seed);
    const random = seededRandom(seed);
    await cluster.found(1, 2, 3);
    const book: Lock[] = [];
    let isOver = false;
    const workMs = () => (isOver ? 0 : 1 + random() * 3 * TTL_MS);
    for (const id of [1, 2, 3]) void worker(cluster, id, book, workMs);
    let hurt = 0;
    for (let step = 0; step < 1500; step++) {
      await cluster.clock.advance(20);
      expect(book.filter(isHeld).length).toBeLessThanOrEqual(1);
      if (step % 150 !== 0) continue;
      if (hurt !== 0 && !cluster.nodes.has(hurt)) await cluster.start(hurt);
      cluster.network.healAll();
      hurt = 1 + Math.floor(random() * 3);
      const fault = random();
      if (fault < 0.4) cluster.network.isolate(hurt);
      else if (fault < 0.8) {
        const node = cluster.node(hurt);
        cluster.nodes.delete(hurt);
        await cluster.run(node.kill());
      } else cluster.clock.skip(Math.floor(random() * 2 * TTL_MS));
    }
    isOver = true;
    const tokens = book.map(({ token }) => token);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    expect(tokens.length).toBeGreaterThan(10);
  },
);
