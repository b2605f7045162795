// The pause of the other nodes when one crashes, closes or freezes. In virtual time.

import { describe, expect, test } from 'vitest';
import { LEASE_MS } from '../../../src/core/engine/driver/leases/lease-cell.ts';
import { database } from '../../../src/library/sqlite/index.ts';
import { giveCrashHints } from '../../support/crash-hints.ts';
import { virtualCluster } from './virtual-cluster.ts';

/** So short that a wait for any timer exceeds the bounds. */
const ROUND_TRIP_MS = 0.02;
const INSERT = 'INSERT INTO t VALUES (1)';

async function start() {
  giveCrashHints();
  const { clock, cluster, run } = await virtualCluster(ROUND_TRIP_MS / 2);
  const leader = await run(cluster.leader());
  type Node = typeof leader;
  const [follower, other] = cluster.nodes.filter(node => node !== leader) as [Node, Node];
  await run(database(leader).run('CREATE TABLE t (n)'));
  for (const node of cluster.nodes) await run(database(node).run(INSERT));
  await clock.advance(333);
  return {
    clock,
    cluster,
    run,
    leader,
    follower,
    other,
    /** Begins a transaction that stays open until commit(). */
    async hold(node: Node, options = {}) {
      let commit = () => {};
      const ended = new Promise<void>(resolve => (commit = resolve));
      const outcome = database(node)
        .transaction(tx => tx.run(INSERT).then(() => ended), options)
        .then(
          () => 'committed',
          error => error.code,
        );
      await clock.advance(3);
      return { commit, outcome };
    },
    /** Resolves to the time of the slowest of a read, a statement and a transaction. */
    async callsMs(node: Node) {
      const db = database(node);
      const from = clock.now();
      await Promise.all([db.get('SELECT 1'), db.run(INSERT), db.transaction(tx => tx.run(INSERT))]);
      return clock.now() - from;
    },
    freeze({ id }: Node) {
      for (const peer of cluster.nodes) {
        cluster.network.stall(id, peer.id, 'messages');
        cluster.network.stall(peer.id, id, 'messages');
      }
    },
  };
}

describe('the calls of the other nodes', () => {
  test.each([
    ['leader', null, 10],
    ['leader', {}, 10],
    ['leader', { holdMs: 60_000 }, 10],
    ['follower', {}, 6],
    ['follower', { holdMs: 60_000 }, 6],
  ] as const)(
    'after the crash of a %s with the transaction %j, take %i round trips beside the wait for leases',
    async (role, options, trips) => {
      const c = await start();
      if (options !== null) await c.hold(c[role], options);
      const [ms] = await c.run(Promise.all([c.callsMs(c.other), c.cluster.kill(c[role])]));
      expect((ms - (role === 'leader' ? LEASE_MS : 0)) / ROUND_TRIP_MS).toBeLessThan(trips);
    },
  );

  test.each([1, 2, 3, 4, 5])(
    'wait for no timer but that of the leases if the leader crashes %i messages into them',
    async messages => {
      const c = await start();
      const calls = Promise.all([c.follower, c.other].map(c.callsMs));
      c.clock.after(((messages + 0.5) * ROUND_TRIP_MS) / 2, () => void c.cluster.kill(c.leader));
      expect((Math.max(...(await c.run(calls))) - LEASE_MS) / ROUND_TRIP_MS).toBeLessThan(20);
    },
  );

  test('pass over a waiter that has crashed, and leave the holder its lock', async () => {
    const c = await start();
    const holder = await c.hold(c.leader);
    await c.hold(c.follower);
    await c.run(c.cluster.kill(c.follower));
    holder.commit();
    expect((await c.run(c.callsMs(c.other))) / ROUND_TRIP_MS).toBeLessThan(6);
    expect(await holder.outcome).toBe('committed');
  });

  test.each(['a broken link between followers', 'a crash of the leader', 'a frozen leader'])(
    'leave a running holder its lock through %s',
    async fault => {
      const c = await start();
      const holder = await c.hold(c.follower);
      if (fault === 'a frozen leader') c.freeze(c.leader);
      else if (fault === 'a crash of the leader') await c.run(c.cluster.kill(c.leader));
      else c.cluster.network.cut(c.other.id, c.follower.id);
      c.clock.after(3000, holder.commit);
      await c.run(c.callsMs(c.other));
      expect(await holder.outcome).toBe('committed');
    },
  );

  test.each(['holds', 'waits for'])(
    'count the election against a frozen leader that %s the lock',
    async how => {
      const c = await start();
      const first = how === 'holds' ? null : await c.hold(c.follower);
      await c.hold(c.leader);
      c.freeze(c.leader);
      first?.commit();
      let electedAt = 0;
      c.other.onLeaderChange(() => (electedAt = c.clock.now()));
      expect(await c.run(c.callsMs(c.other))).toBeGreaterThan(1400);
      expect(c.clock.now() - electedAt).toBeLessThan(800);
    },
  );

  test('wait out the announced hold of a frozen leader', async () => {
    const c = await start();
    await c.hold(c.leader, { holdMs: 4000 });
    c.freeze(c.leader);
    expect(await c.run(c.callsMs(c.other))).toBeGreaterThan(4000 + 1500);
  });
});

test('close() aborts a long transaction and releases its lock, also without hints', async () => {
  const { clock, cluster, run } = await virtualCluster(ROUND_TRIP_MS / 2);
  const closing = cluster.node(1);
  const other = cluster.node(2);
  await run(cluster.leader());
  const outcome = database(closing)
    .transaction(() => new Promise(() => {}), { holdMs: 60_000 })
    .catch(error => error);
  await clock.advance(500);
  await run(closing.close());
  expect(await outcome).toMatchObject({ code: 'STOPPED', outcome: 'not-applied' });
  const closedAt = clock.now();
  expect((await run(database(other).transaction(() => clock.now()))) - closedAt).toBeLessThan(
    LEASE_MS + 1,
  );
});

test('a leader behind a rejecting firewall stops reporting isLeader, and cannot commit', async () => {
  const c = await start();
  const holder = await c.hold(c.leader);
  c.cluster.network.isolate(c.leader.id);
  await c.clock.advance(ROUND_TRIP_MS);
  expect(c.cluster.nodes.filter(node => node.isLeader)).toEqual([]);
  holder.commit();
  await c.run(c.callsMs(c.other));
  c.cluster.network.healAll();
  expect(await c.run(holder.outcome)).toBe('LOCK_LOST');
});
