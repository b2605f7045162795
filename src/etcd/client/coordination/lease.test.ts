// A lease that is kept alive, in virtual time: its holder is told before the cluster can think that it is over.

import { expect, test } from 'vitest';
import { VirtualClock } from '../../../../test/support/virtual-clock.ts';
import { HeldLease } from './lease.ts';

const TTL_MS = 6000;

/** A cluster that ends a lease when its time is over since it was last renewed. */
function hold(answerMs = 10) {
  const clock = new VirtualClock();
  const cluster = { answers: true, endsAt: TTL_MS, renewals: 0, revoked: false };
  const host = {
    clock,
    renew: (_: bigint, timeoutMs: number) =>
      new Promise<number>((resolve, reject) => {
        if (!cluster.answers) return void clock.after(timeoutMs, () => reject(new Error('late')));
        cluster.renewals += 1;
        const isOver = clock.now() >= cluster.endsAt;
        if (!isOver) cluster.endsAt = clock.now() + TTL_MS;
        clock.after(answerMs, () => resolve(isOver ? 0 : TTL_MS / 1000));
      }),
    revoke: async () => {
      cluster.revoked = true;
    },
    ended() {},
  };
  const lease = new HeldLease(host, { id: 1n, ttlMs: TTL_MS });
  lease.granted(lease.timestamp);
  expect(lease.hold()).toBe(true);
  return { clock, cluster, lease };
}

test('a lease lives for as long as it is held, at three renewals in its time', async () => {
  const { clock, cluster, lease } = hold();
  await clock.advance(10 * TTL_MS);
  lease.check();
  expect(lease.signal.aborted).toBe(false);
  expect(cluster.renewals).toBe(29);
  await lease.release();
  await clock.advance(10 * TTL_MS);
  expect(cluster).toMatchObject({ renewals: 29, revoked: true });
  expect(() => lease.check()).toThrow('LEASE_LOST');
});

test('whoever hears nothing from the cluster is told before the lease can have ended', async () => {
  const { clock, cluster, lease } = hold();
  await clock.advance(5000);
  cluster.answers = false;
  let toldAt = 0;
  lease.signal.addEventListener('abort', () => {
    toldAt = clock.now();
  });
  await clock.advance(2 * TTL_MS);
  expect(toldAt).toBeGreaterThan(cluster.endsAt - TTL_MS / 5);
  expect(toldAt).toBeLessThan(cluster.endsAt);
});

test('a lease lives through a cluster that is silent for half of its time', async () => {
  const { clock, cluster, lease } = hold();
  for (let i = 0; i < 5; i++) {
    cluster.answers = false;
    await clock.advance(TTL_MS / 2);
    cluster.answers = true;
    await clock.advance(TTL_MS);
    lease.check();
  }
});

test('after a blocked event loop, or a suspended machine, the signal tells at the first look', async () => {
  for (const standStill of ['skip', 'suspend'] as const) {
    for (const look of ['signal', 'check'] as const) {
      const { clock, lease } = hold();
      const { signal } = lease;
      clock[standStill](TTL_MS);
      expect(signal.aborted).toBe(false);
      if (look === 'signal') expect(lease.signal.aborted).toBe(true);
      else expect(() => lease.check()).toThrow('LEASE_LOST');
      expect(signal.aborted).toBe(true);
    }
  }
});

test('an answer that comes after the time is over revives nothing', async () => {
  const { clock, cluster, lease } = hold(TTL_MS);
  await clock.advance(2 * TTL_MS);
  expect(cluster.renewals).toBeGreaterThan(0);
  expect(lease.signal.reason).toMatchObject({ code: 'LEASE_LOST' });
});
