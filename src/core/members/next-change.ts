// The next change that a leader proposes by itself: it records new addresses, and adds the pending members
// (`wishes`). These are in the address book and each step follows from the configuration in effect, so a new leader
// continues where the last one stopped.
//
//   another replica of this id is a member -> remove it
//   the node is no member                  -> add it as a learner
//   it is a learner that has caught up     -> make it a voter, and drop it from the pending members

import { isMember } from '../engine/raft/quorum.ts';
import type { ConfigChange, NodeId } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import { FORMATS_MIN } from '../engine/wire/message.ts';
import type { MemberRecord, MembershipVersion, PendingMember } from './address-book.ts';
import { awaitsDeclaration, type Declarations } from './declarations.ts';
import { emptyNodeStatusOf } from './empty-node-status.ts';

export interface Change {
  readonly changes: readonly ConfigChange[];
  readonly members: ReadonlyMap<NodeId, MemberRecord | null>;
  readonly pendingMembers: ReadonlyMap<NodeId, PendingMember | null>;
  /** The new cluster format version; unchanged if omitted. */
  readonly formats?: number;
  /** The new declarations; unchanged if omitted. */
  readonly declared?: Declarations;
}

/** The leader's view of the other nodes. */
export interface LeaderView {
  /** The address that a member currently reports. */
  currentRecord(id: NodeId, known: MemberRecord): MemberRecord;
  /** Empty nodes that have probed recently. */
  readonly newcomers: ReadonlyMap<NodeId, Introduction>;
  isConnected(id: NodeId): boolean;
  /** The member has been out of reach for a while. */
  isGone(id: NodeId): boolean;
  /** The format version to use from now on: all members can read it, and none is to be downgraded. */
  readonly formats: number;
  /** The next change of automatic membership (auto-members.ts). */
  followDeclared(membership: MembershipVersion, view: LeaderView): Change | null;
}

/** The next membership change to propose; null when there is nothing to do. */
export function nextChange(membership: MembershipVersion, view: LeaderView): Change | null {
  return (
    recordAddresses(membership, view) ??
    useFormats(membership, FORMATS_MIN) ??
    view.followDeclared(membership, view) ??
    readmitRejoining(membership, view) ??
    matchPendingByAddress(membership, view) ??
    addPendingMembers(membership, view) ??
    useFormats(membership, view.formats)
  );
}

function recordAddresses({ members, isGiven }: MembershipVersion, view: LeaderView): Change | null {
  const moved = new Map<NodeId, MemberRecord>();
  for (const [id, known] of members) {
    const record = view.currentRecord(id, known);
    if (record.address !== known.address) moved.set(id, record);
  }
  return moved.size === 0 && !isGiven
    ? null
    : { changes: [], members: moved, pendingMembers: new Map() };
}

/**
 * Handles an empty node that asks to rejoin, or that matches a pending member. While the member with that id is still
 * connected, the empty node has its id by mistake and is ignored.
 */
function readmitRejoining(membership: MembershipVersion, view: LeaderView): Change | null {
  for (const [id, newcomer] of view.newcomers) {
    const { birth, address } = newcomer;
    const pending = membership.wishes.get(id);
    const memberId = pending === undefined ? replacedId(membership, id, newcomer) : id;
    const known = membership.members.get(memberId);
    const expected = pending ?? (newcomer.returns ? known : undefined);
    if (expected === undefined || expected.birth === birth) continue;
    if (known !== undefined && !view.isGone(memberId)) continue;
    const votes = pending?.votes ?? membership.config.voters.includes(memberId);
    const pendingMembers = new Map([[id, { address, birth, votes }]]);
    // For a damaged node the request is committed first, by a quorum of the configuration that still includes the old
    // replica. addPendingMembers() then removes that replica.
    return known === undefined || emptyNodeStatusOf(newcomer).repair === true
      ? { changes: [], members: new Map(), pendingMembers }
      : remove(memberId, pendingMembers);
  }
  return null;
}

/**
 * The id of the member that an empty node replaces. A server's id is derived from its address, so a server that moved
 * and then lost its disk has a new id, and is recognised by its address. Joining nodes (which name no initial members)
 * never replace another member.
 */
function replacedId(
  membership: MembershipVersion,
  id: NodeId,
  { address, members }: Introduction,
): NodeId {
  if (membership.members.has(id) || address === '' || members.length === 0) return id;
  const atAddress = [...membership.members].find(([, known]) => known.address === address);
  return atAddress?.[0] ?? id;
}

/**
 * A server that was started before it was added has derived its own id, while the pending member has another. The
 * pending member is meant for that address, so it is moved to the server's id.
 */
function matchPendingByAddress(
  { members, wishes: pendingMembers }: MembershipVersion,
  view: LeaderView,
): Change | null {
  for (const [id, { address, birth, returns }] of view.newcomers) {
    if (!returns || address === '' || members.has(id) || pendingMembers.has(id)) continue;
    for (const [pendingId, pending] of pendingMembers) {
      if (pending.birth !== 0 || pending.address !== address) continue;
      const moved = new Map([
        [pendingId, null],
        [id, { ...pending, birth }],
      ]);
      return { changes: [], members: new Map(), pendingMembers: moved };
    }
  }
  return null;
}

function addPendingMembers(membership: MembershipVersion, view: LeaderView): Change | null {
  const { config, members } = membership;
  for (const [id, { address, birth, votes }] of membership.wishes) {
    // The node has not arrived yet.
    if (birth === 0) continue;
    if (!isMember(config, id)) {
      return single({ kind: 'addLearner', node: id }, new Map([[id, { address, birth }]]));
    }
    if (members.get(id)?.birth !== birth) return remove(id);
    const done = new Map([[id, null]]);
    if (!votes || config.voters.includes(id)) {
      return { changes: [], members: new Map(), pendingMembers: done };
    }
    if (awaitsDeclaration(membership, id)) continue;
    // Raft refuses the promotion while the learner lacks too many entries.
    if (view.isConnected(id)) return single({ kind: 'addVoter', node: id }, new Map(), done);
  }
  return null;
}

/** Raises the cluster's format. No member has to agree to FORMATS_MIN, because the handshake admits none that reads less. */
function useFormats(membership: MembershipVersion, formats: number): Change | null {
  if (formats <= membership.formats) return null;
  return { changes: [], members: new Map(), pendingMembers: new Map(), formats };
}

export function remove(id: NodeId, pendingMembers: Change['pendingMembers'] = new Map()): Change {
  return single({ kind: 'remove', node: id }, new Map([[id, null]]), pendingMembers);
}

function single(
  change: ConfigChange,
  members: Change['members'],
  pendingMembers: Change['pendingMembers'] = new Map(),
): Change {
  return { changes: [change], members, pendingMembers };
}
