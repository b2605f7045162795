import { expect, test } from 'vitest';
import { LEASE_MS } from './lease-cell.ts';
import { LeaseDemand, MISSES_MAX } from './lease-demand.ts';

test('a lease is wanted for a second after a read that could use one, and renewed for less', () => {
  const demand = new LeaseDemand();
  demand.recordUse('none', 0);
  expect(demand.wantsLease(0)).toBe(false);
  demand.recordUse('missed', 0);
  expect([999, 1000].map(now => demand.wantsLease(now))).toEqual([true, false]);
  expect([179, 180].map(now => demand.wantsRenewal(now))).toEqual([true, false]);
});

test('no lease is wanted while a round trip takes most of it', () => {
  const demand = new LeaseDemand();
  demand.recordUse('served', 0);
  demand.recordRoundTrip(LEASE_MS);
  expect(demand.wantsLease(1)).toBe(false);
  demand.recordRoundTrip(1);
  expect(demand.wantsLease(1)).toBe(true);
});

test('many leases in a row that serve no read are followed by a pause', () => {
  const demand = new LeaseDemand();
  const miss = (times: number, now: number) => {
    for (let i = 0; i < times; i++) demand.recordUse('missed', now);
    return demand.wantsLease(now);
  };
  expect(miss(MISSES_MAX, 0)).toBe(true);
  demand.recordUse('served', 0);
  expect(miss(MISSES_MAX, 0)).toBe(true);
  expect(miss(1, 0)).toBe(false);
  expect(miss(2 * MISSES_MAX, 999)).toBe(false);
  expect(miss(1, 1000)).toBe(true);
});
