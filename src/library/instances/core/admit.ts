// The leader's admission of new instances. The state is replicated to the voters, a spare, and instances that ask for
// it. All others are guests (docs/adr/0031).

import type { MemberRecord, MembershipVersion } from '../../../core/members/address-book.ts';
import { TOKEN_MARGIN } from '../../../core/members/token-margin.ts';
import type { ConfigChange, NodeId } from '../../../core/raft/types.ts';
import type { Effect, Facts } from './io.ts';
import type { LocalInstance } from './local-instance.ts';
import {
  byVoterPreference,
  type InstanceView,
  isPresent,
  type Placement,
  proposal,
  recordOf,
  spreadOverZones,
} from './placement.ts';
import type { InstanceStatus } from './status.ts';

/** With a spare, the vote of an instance that stops can move at once. */
const SPARES = 1;
/** A new instance waits at most this long for others to catch up. */
const ADMISSION_DELAY_MS_MAX = 60_000;

type Candidate = InstanceView | InstanceStatus;

/** The next effect that admits or removes a guest or adds a learner; null if nothing has to change. */
export function admit(
  self: LocalInstance,
  facts: Facts,
  members: readonly InstanceView[],
  guests: readonly InstanceView[],
): Effect | null {
  const statuses = newcomers(self, facts.membership);
  // Resources that have seen the fencing tokens of a younger cluster would reject this cluster's lock holders.
  const token = Math.max(...statuses.map(status => status.copy.token));
  if (token > facts.copy.token) return { kind: 'raiseTokens', above: token + TOKEN_MARGIN };
  const candidates = [...guests.filter(instance => isPresent(self, instance)), ...statuses];
  const holders = stateHolders(self, members, candidates);
  // An older release may fail on the state. It must fail before it reports ready, because its platform then stops the
  // instances that hold the state.
  const older: Candidate[] = statuses.filter(({ version }) => version < self.settings.version);
  const invited = candidates.filter(
    one => holders.includes(one) || older.includes(one) || asksForState(self, one),
  );
  // A new guest is ready at once, and its platform then stops the next old instance.
  const areInPlace = holders.every(
    one =>
      one === self.settings || members.some(instance => instance === one && instance.isCaughtUp),
  );
  const admitted = statuses.filter(
    ({ since }) => areInPlace || facts.wall - since >= ADMISSION_DELAY_MS_MAX,
  );
  return change(facts.membership, invited, [
    ...guests.filter(({ isDeparting }) => !isDeparting),
    ...admitted,
  ]);
}

function newcomers(
  { peers, promisedCluster }: LocalInstance,
  { members, guests, formats }: MembershipVersion,
): InstanceStatus[] {
  const isNew = ({ id }: InstanceStatus) => !members.has(id) && !guests.has(id);
  return peers.statuses.filter(
    status =>
      status.promisedCluster === promisedCluster &&
      !status.isLeaving &&
      isNew(status) &&
      status.reads >= formats,
  );
}

/** The instances that should hold the state: current holders are preferred, then the youngest. */
function stateHolders(
  self: LocalInstance,
  members: readonly InstanceView[],
  candidates: readonly Candidate[],
): Placement[] {
  const present = members.filter(instance => isPresent(self, instance)).sort(byVoterPreference);
  const youngest = candidates.toSorted((a, b) => b.since - a.since);
  return spreadOverZones<Placement>(
    self.isLeaving ? [] : [self.settings],
    [...present, ...youngest],
    self.settings.votersMax + SPARES,
  );
}

function asksForState({ peers }: LocalInstance, { id, address }: Candidate): boolean {
  const status = peers.lastStatusAt(address);
  return status?.id === id && status.state !== 'unwanted';
}

function change(
  membership: MembershipVersion,
  invited: readonly Candidate[],
  staying: readonly Candidate[],
): Effect | null {
  const guests = recordsOf(
    membership,
    staying.filter(one => !invited.includes(one)),
  );
  const areSame =
    guests.size === membership.guests.size &&
    [...guests.keys()].every(id => membership.guests.has(id));
  if (invited.length === 0 && areSame) return null;
  const changes = invited.map(({ id }): ConfigChange => ({ kind: 'addLearner', node: id }));
  return proposal({ ...membership, guests }, changes, recordsOf(membership, invited));
}

function recordsOf(
  { guests }: MembershipVersion,
  some: readonly Candidate[],
): Map<NodeId, MemberRecord> {
  return new Map(some.map(one => [one.id, 'birth' in one ? recordOf(one) : guests.get(one.id)!]));
}
