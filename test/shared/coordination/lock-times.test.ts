// The moments at which a node's lock calls end: by their defaults, during a drain, and after its machine was suspended.

import { expect, test } from 'vitest';
import { isHeld } from '../../../src/shared/coordination/locks/lock.ts';
import { LogCluster } from './log-cluster.ts';

function start() {
  const cluster = new LogCluster();
  const { clock } = cluster;
  const endOf = (call: Promise<unknown>) =>
    call.then(
      () => `${clock.now()}`,
      ({ code }) => `${clock.now()} ${code}`,
    );
  return { cluster, clock, endOf, leader: cluster.add(), node: cluster.add() };
}

test('a lock has a TTL of 10 seconds, and is waited for 30', async () => {
  const { cluster, clock, endOf, leader, node } = start();
  await cluster.now(leader.locks.lock('a'));
  const refused = endOf(node.locks.lock('a'));
  await clock.advance(31_000);
  expect([await refused, cluster.tables.locks.longestTtlMs]).toEqual(['30000 LOCK_HELD', 10_000]);
});

test.each([
  [true, ['21000', '15000 STOPPED']],
  [false, ['30000', '40000 STOPPED']],
])(
  'a drain (by default: %s) gives up on a held lock, and fails a request that it holds back, at %j',
  async (isDefault, expected) => {
    const { cluster, clock, endOf, leader, node } = start();
    await clock.advance(1000);
    await cluster.now(node.locks.lock('a'));
    await cluster.advanceTo(10_000);
    for (const { locks } of [leader, node]) locks.drain.begin(20_000, isDefault);
    const drained = endOf(node.locks.drain.finish());
    void leader.locks.drain.finish();
    if (!isDefault) await cluster.advanceTo(20_000);
    const heldBack = endOf(leader.locks.lock('b'));
    await cluster.advanceTo(40_000);
    await cluster.now(leader.locks.close());
    expect([await drained, await heldBack]).toEqual(expected);
  },
);

test.each(['release', 'loss'])('a drain ends with the %s of the last lock', async end => {
  const { cluster, clock, endOf, node } = start();
  const lock = await cluster.now(node.locks.lock('a', { ttlMs: 1000 }));
  node.setConnected(false);
  node.locks.drain.begin(20_000, true);
  const drained = endOf(node.locks.drain.finish());
  if (end === 'release') clock.after(900, lock.release);
  await clock.advance(30_000);
  expect(await drained).toBe('900');
});

test.each([
  ['checks its lock', 0],
  ['only listens', 200],
])('after a suspension, elected work that %s learns of the loss within %i ms', async (_, ms) => {
  const { clock, node } = start();
  let isLost = () => false;
  void node.locks.elect(
    'a',
    lock => {
      isLost = () => (ms === 0 ? !isHeld(lock) : lock.signal.aborted);
      return new Promise(() => {});
    },
    {},
  );
  await clock.advance(0);
  clock.suspend(8999);
  expect(isLost()).toBe(false);
  clock.suspend(1);
  await clock.advance(ms);
  expect(isLost()).toBe(true);
});

test.each([
  [Infinity, ['1000', '1150', '2000']],
  [1100, ['1000']],
])('renewals wait for a batch, unless the node has stopped by %d ms', async (stopAt, times) => {
  const { cluster, clock, node } = start();
  for (const name of ['a', 'b', 'c']) {
    await cluster.now(node.locks.lock(name, { ttlMs: 3000 }));
    await clock.advance(10);
  }
  clock.after(stopAt - clock.now(), () => node.kill());
  await cluster.advanceTo(2100);
  const renewals = node.proposed.filter(one => one.endsWith('renewMany'));
  expect(renewals).toEqual(times.map(at => `${at} renewMany`));
});

test('a caller that gives up gets the error that has kept its claim from the log', async () => {
  const { clock, endOf, node } = start();
  node.refusal = 'NO_LEADER';
  const refused = endOf(node.locks.lock('a', { waitMs: 120 }));
  await clock.advance(1000);
  expect(await refused).toBe('120 NO_LEADER');
});
