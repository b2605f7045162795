import { expect, test } from 'vitest';
import type { LeaseView } from '../../raft/extensions/lease-view.ts';
import { LEASE_MS } from './lease-cell.ts';
import { LeaseGrants } from './lease-grants.ts';

/** A leader that was elected a lease ago, and has committed the five entries that its followers 2 and 3 have. */
function leading(isAlone = false) {
  const verified: Record<number, number> = { 2: 5, 3: 5 };
  const view = {
    isAlone,
    commitIndex: 5,
    isConfigCommitted: true,
    verifiedIndexOf: (id: number) => verified[id] ?? 0,
  };
  return { view, verified, grants: new LeaseGrants(view as LeaseView, 2, -LEASE_MS) };
}

test('a new leader waits for a lease, unless it is the only member', () => {
  expect(leading().grants.limit(6, -1)).toEqual({ index: 0, until: 0 });
  expect(leading().grants.limit(6, 0).index).toBe(6);
  expect(leading(true).grants.limit(6, -LEASE_MS).index).toBe(6);
});

test('a commit waits for the holder, but not beyond the end of its lease', () => {
  const { grants, verified } = leading();
  expect(grants.grant(2, 0)).toBe(true);
  expect(grants.limit(7, 1)).toEqual({ index: 5, until: LEASE_MS });
  verified[2] = 6;
  expect(grants.limit(7, LEASE_MS - 1).index).toBe(6);
  expect(grants.limit(7, LEASE_MS)).toEqual({ index: 7, until: Number.POSITIVE_INFINITY });
});

test('a holder that delays a commit can not prolong its lease', () => {
  const { grants } = leading();
  grants.grant(2, 0);
  grants.limit(6, 1);
  expect(grants.grant(2, 2)).toBe(false);
});

test('no lease goes to a follower that lacks a committed entry, to an outsider, or to anybody during a membership change', () => {
  const { grants, verified, view } = leading();
  verified[3] = 4;
  expect([grants.grant(3, 0), grants.grant(4, 0)]).toEqual([false, false]);
  view.isConfigCommitted = false;
  expect(grants.grant(2, 0)).toBe(false);
});

test.each([
  [LEASE_MS / 2 - 1, true],
  [LEASE_MS / 2, false],
])(
  'a holder that has delayed a commit for %i ms gets another lease at once: %s',
  (ms, isGranted) => {
    const { grants, verified } = leading();
    grants.grant(2, 0);
    grants.limit(6, 0);
    verified[2] = 6;
    grants.limit(6, ms);
    expect([grants.grant(2, ms), grants.grant(2, ms + 1000)]).toEqual([isGranted, true]);
  },
);
