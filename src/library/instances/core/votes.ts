// The leader's choice of voters. Votes move in one joint configuration change, to learners that have caught up.

import type { ConfigChange, NodeId } from '../../../core/engine/raft/types.ts';
import { admit } from './admit.ts';
import type { Effect, Facts, Follower } from './io.ts';
import type { LocalInstance } from './local-instance.ts';
import {
  byVoterPreference,
  type InstanceView,
  isPresent,
  type Placement,
  proposal,
  spreadOverZones,
  viewOf,
} from './placement.ts';

/** Short, because platforms kill a leaving instance whether it votes or not: PM2 after 1.6 s by default. */
const SUCCESSOR_MS = 1000;

/**
 * The number of voters for this many instances. Four voters tolerate no more failures than three. A second voter keeps each
 * write on two machines.
 */
export function voterCount(instances: number, votersMax: number): number {
  return Math.min(instances === 4 ? 3 : instances, votersMax);
}

/** The leader's next step; null if nothing has to change. */
export function nextStep(
  self: LocalInstance,
  facts: Facts,
  followers: readonly Follower[],
): Effect | null {
  const { membership } = facts;
  const viewsOf = (some: ReadonlyMap<NodeId, unknown>) =>
    followers.filter(({ id }) => some.has(id)).map(one => viewOf(self, membership, one));
  const instances = viewsOf(membership.members);
  const entry = admit(self, facts, viewsOf(membership.guests));
  if (entry !== null || awaitsSuccessors(self, instances)) return entry;
  const nextLeader = instances.find(
    instance => instance.votes && instance.isCaughtUp && !instance.isDeparting,
  );
  const changes = moveVotes(self, instances, facts.neededVoter);
  if (changes.length > 0) return proposal(membership, changes);
  return self.isLeaving && nextLeader !== undefined
    ? { kind: 'transfer', to: nextLeader.id }
    : null;
}

function moveVotes(
  self: LocalInstance,
  instances: readonly InstanceView[],
  needed?: NodeId,
): ConfigChange[] {
  const voters = nextVoters(self, instances, needed);
  return instances.flatMap((instance): ConfigChange[] => {
    const node = instance.id;
    if (voters.includes(instance)) return instance.votes ? [] : [{ kind: 'addVoter', node }];
    if (instance.isDeparting) return [{ kind: 'remove', node }];
    return instance.votes ? [{ kind: 'addLearner', node }] : [];
  });
}

/** The next voters. The leader keeps its vote until another instance leads. */
function nextVoters(
  { settings, isLeaving }: LocalInstance,
  instances: readonly InstanceView[],
  needed?: NodeId,
): Placement[] {
  const present = instances.filter(({ votes }) => votes);
  const staying = instances.filter(({ isDeparting }) => !isDeparting);
  const able = staying.filter(instance =>
    instance.votes
      ? Math.max(instance.silentMs, instance.unlinkedMs) < settings.silentMs
      : instance.isCaughtUp,
  );
  if (isLeaving && able.some(instance => instance.votes && instance.isCaughtUp)) return present;
  const count = voterCount(able.length + 1, settings.votersMax);
  const first = [settings, ...able.filter(({ id }) => id === needed)];
  const chosen = spreadOverZones<Placement>(first, able.sort(byVoterPreference), count);
  // Keep a silent third voter: it may come back, and two voters alone tolerate no failure either.
  if (count === 2)
    chosen.push(
      ...staying.filter(instance => instance.votes && !able.includes(instance)).slice(0, 1),
    );
  // A change whose new voter set has no responsive majority would stall the cluster.
  const answering =
    1 + able.filter(instance => instance.isCaughtUp && chosen.includes(instance)).length;
  return 2 * answering > chosen.length ? chosen : present;
}

/** Leaving voters stay a moment while their successors catch up. After that the cluster goes on with fewer. */
function awaitsSuccessors(self: LocalInstance, instances: readonly InstanceView[]): boolean {
  const voters = instances.filter(({ votes }) => votes);
  const successors = instances.filter(instance => !instance.votes && isPresent(self, instance));
  const ready = successors.filter(({ isCaughtUp }) => isCaughtUp).length;
  const canWait = ({ isCaughtUp, address }: InstanceView) =>
    isCaughtUp && self.peers.leavingMs(address) < SUCCESSOR_MS;
  return (
    ready < Math.min(successors.length, voters.filter(({ isDeparting }) => isDeparting).length) &&
    voters.every(canWait)
  );
}
