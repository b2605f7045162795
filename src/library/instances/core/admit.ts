// The leader's admission of new instances. Each becomes a learner, and so does a guest that a leader of release 0.13 has admitted.

import type { ConfigChange, NodeId } from '../../../core/engine/raft/types.ts';
import type { MemberRecord, MembershipVersion } from '../../../core/members/address-book.ts';
import { TOKEN_MARGIN } from '../../../core/members/token-margin.ts';
import type { Effect, Facts } from './io.ts';
import type { LocalInstance } from './local-instance.ts';
import { type InstanceView, isPresent, proposal, recordOf } from './placement.ts';
import type { InstanceStatus } from './status.ts';

/** The next effect that adds learners or removes guests; null if nothing has to change. */
export function admit(
  self: LocalInstance,
  { membership, copy }: Facts,
  guests: readonly InstanceView[],
): Effect | null {
  const statuses = newcomers(self, membership);
  // Resources that have seen the fencing tokens of a younger cluster would reject this cluster's lock holders.
  const token = Math.max(...statuses.map(status => status.copy.token));
  if (token > copy.token) return { kind: 'raiseTokens', above: token + TOKEN_MARGIN };
  const recordsOf = (some: readonly InstanceView[]): Map<NodeId, MemberRecord> =>
    new Map(some.map(({ id }) => [id, membership.guests.get(id)!]));
  const added = recordsOf(guests.filter(guest => isPresent(self, guest)));
  for (const status of statuses) added.set(status.id, recordOf(status));
  const silent = recordsOf(guests.filter(({ id, isDeparting }) => !isDeparting && !added.has(id)));
  if (added.size === 0 && silent.size === membership.guests.size) return null;
  const changes = [...added.keys()].map((node): ConfigChange => ({ kind: 'addLearner', node }));
  return proposal({ ...membership, guests: silent }, changes, added);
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
