// A leader's next step. Node 1 leads, 1 to 3 vote, 4 is a learner, and 5 a guest that the previous release has admitted.

import { expect, test } from 'vitest';
import { AddressBook, EMPTY_CONFIG } from '../../../core/members/address-book.ts';
import { InstanceCore } from './core.ts';
import type { Follower, InstanceSettings } from './io.ts';
import { LocalInstance } from './local-instance.ts';
import { type InstanceStatus, NO_COPY } from './status.ts';
import { nextStep } from './votes.ts';

function settingsOf(id: number): InstanceSettings {
  const times = {
    quietMs: 0,
    leaderWaitMs: 4000,
    silentMs: 5000,
    lostAfterMs: 30_000,
    since: 0,
    version: 1,
  };
  return {
    ...times,
    id,
    address: `${id}:1`,
    name: '',
    zone: '',
    votersMax: 3,
    foundersMin: 3,
    random: () => 0,
  };
}

/** @param ms since the cards were first heard. */
function changesFor(
  seen: Record<number, Partial<Follower>>,
  cards: Record<number, Partial<InstanceStatus>> = {},
  ms = 0,
) {
  const self = new LocalInstance(settingsOf(1));
  for (const passedMs of [ms, 0]) {
    for (const [id, more] of Object.entries(cards))
      self.peers.recordStatus({ ...new InstanceCore(settingsOf(Number(id))).status, ...more });
    self.peers.advanceTime(passedMs, new Set(), []);
  }
  const followers = [2, 3, 4, 5].map(id => ({
    id,
    silentMs: 0,
    unlinkedMs: 0,
    isCaughtUp: id < 5,
    ...seen[id],
  }));
  const facts = {
    now: 0,
    wall: ms,
    membership: PAGE,
    firstIndex: 1,
    hasLeader: true,
    copy: NO_COPY,
    followers,
  };
  const step = nextStep(self, facts, followers);
  return step?.kind === 'propose' ? step.changes.map(({ kind, node }) => `${kind} ${node}`) : step;
}

const residences = (...ids: number[]) =>
  new Map(ids.map(id => [id, { address: `${id}:1`, birth: 1 }]));
const PAGE = {
  ...new AddressBook().newest,
  config: { ...EMPTY_CONFIG, voters: [1, 2, 3], learners: [4] },
  members: residences(1, 2, 3, 4),
  guests: residences(5),
};
const BEHIND = { isCaughtUp: false };
const DEAD = { ...BEHIND, unlinkedMs: 5000 };

test('a guest becomes a learner unless it is out of reach, and is removed when it leaves', () => {
  expect(changesFor({}, { 5: { state: 'unwanted' } })).toEqual(['addLearner 5']);
  expect(changesFor({ 5: DEAD })).toBe(null);
  expect(changesFor({}, { 5: { isLeaving: true } })).toEqual([]);
});

test('a new leader goes on counting the silence of a dead voter', () => {
  expect(changesFor({ 2: DEAD, 5: DEAD })).toEqual(['addLearner 2', 'addVoter 4']);
});

test('a leaving voter keeps its vote while its successor catches up, but not for long', () => {
  const after = (ms: number) => changesFor({ 4: BEHIND, 5: DEAD }, { 2: { isLeaving: true } }, ms);
  expect([after(0), after(1000)]).toEqual([null, ['remove 2']]);
});

test('a new instance becomes a learner, also while another catches up', () => {
  expect(changesFor({ 4: BEHIND, 5: DEAD }, { 6: {} })).toEqual(['addLearner 6']);
});
