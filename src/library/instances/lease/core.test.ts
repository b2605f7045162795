// Rules of the lease that depend on the exact order of a store's answers. test/library/instances has the others.

import { expect, test } from 'vitest';
import { LeaseCore } from './core.ts';
import { type LeaseInput, type LeaseRole, leaseTimes } from './io.ts';
import { decodeLease, encodeLease, type LeaseRecord, NO_LEASE } from './record.ts';

const HELD: LeaseRecord = { ...NO_LEASE, state: 'running', cluster: 7, durationMs: 10_000 };
const CHALLENGED = { ...HELD, challenges: [0] };
const CANDIDATE: LeaseRole = { kind: 'candidate', position: 0, start: null };
const PEERS = { leader: 1, voters: [1, 2], linked: [1, 2], mayRenew: true, holders: [] };
const LEADER: LeaseRole = {
  kind: 'member',
  cluster: 7,
  firstIndex: 1,
  token: 1,
  lockTtlMs: 0,
  ...PEERS,
};
const FAILED: LeaseInput = { kind: 'failed', problem: 'no' };

function setUp(role: LeaseRole) {
  const core = new LeaseCore({
    ...leaseTimes(10_000),
    id: 1,
    service: '',
    address: '',
    machine: '',
    host: '',
  });
  let now = 0;
  core.setRole(role);
  /** Answers the store calls that are due after `ms`. Returns the record that the instance has tried to save. */
  const after = (ms: number, ...answers: LeaseInput[]) => {
    now += ms;
    core.advanceTo({ monotonic: now, elapsed: now });
    core.step({ kind: 'tick' });
    for (const answer of answers) core.step(answer);
    return core.ready().find(effect => effect.kind === 'save')?.record;
  };
  return { core, view: core.view, after };
}

const loaded = (revision: number, record: LeaseRecord): LeaseInput => ({
  kind: 'loaded',
  revision,
  record,
});

test('a renewal and a new challenge between two loads start the wait again', () => {
  const { after } = setUp(CANDIDATE);
  for (const revision of [1, 3])
    for (let i = 0; i < 12; i++) expect(after(1000, loaded(revision, CHALLENGED))).toBeUndefined();
  expect(after(1000, loaded(3, CHALLENGED))?.state).toBe('bootstrapping');
});

test('a candidate that was paused starts its wait again, because it may have missed an outage', () => {
  const { after } = setUp(CANDIDATE);
  after(0, loaded(1, CHALLENGED));
  expect(after(60_000, loaded(1, CHALLENGED))).toBeUndefined();
});

test('the first failures after a pause do not show that the store is down', () => {
  const { after, view } = setUp(LEADER);
  after(0, FAILED);
  after(60_000, FAILED);
  after(500, FAILED);
  expect(view.storeProblem).toBeNull();
  after(500, FAILED);
  expect(view.storeProblem).toBe('no');
});

test.each([HELD, CHALLENGED])(
  'a quorum acknowledges nothing while the store is read-only (%#)',
  record => {
    const { after, view } = setUp(LEADER);
    for (let i = 0; i < 5; i++) after(1000, loaded(1, record), FAILED);
    expect([view.storeProblem, view.mayAcknowledge]).toEqual(['no', false]);
  },
);

test('an outage lasts until a renewal has worked', () => {
  const { after, view } = setUp(LEADER);
  for (let i = 0; i < 3; i++) after(1000, FAILED);
  after(1000, loaded(1, HELD), FAILED);
  expect(view.storeProblem).toBe('no');
});

test("an instance relies on a peer's renewal no longer than on its own", () => {
  const { core, view } = setUp(LEADER);
  const answer = { askedAt: 0, freshMs: 10_000, grantTtlMs: 0, lockWaitMs: 0, replaced: [] };
  core.step({ kind: 'received', from: 2, message: { kind: 'leaseAnswer', ...answer } });
  expect(view.freshUntil).toBe(3000);
});

test('a record with a missing or wrong field is damaged', () => {
  expect(decodeLease(encodeLease(CHALLENGED))).toEqual(CHALLENGED);
  for (const name of Object.keys(HELD))
    for (const value of [undefined, null, -1, 0.5, {}, ['a']])
      expect(decodeLease(encodeLease({ ...HELD, [name]: value }))).toBe('damaged');
  for (const text of ['', 'null', '[]', '"a"']) expect(decodeLease(text)).toBe('damaged');
});
