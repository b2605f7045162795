// Reads that ask no more nodes than a quorum needs.
//
// The problem: ReadIndex (read-index.ts) sends heartbeats to all followers for each group of reads, although the first
// majority of replies decides. A follower's read even takes two round trips: its request, and then that round. So the leader
// asks only the fastest followers. And if it forms a quorum with the follower that asks, it needs no round at all.
//
// Why it is safe: a read needs a quorum that was still in the leader's term after the read began. It does not matter who
// else was asked. A follower sends its request after its read began, and the request has its term, so it is as good as an
// echo. If the chosen followers are slow or down, the next tick asks the others.

import type { Core, LeaderRole } from '../core.ts';
import type { ReadIndexRequest } from '../messages.ts';
import { isVoter, quorumHolds } from '../quorum.ts';
import type { NodeId } from '../types.ts';
import { recordRound } from './lease.ts';
import { askAll } from './rounds.ts';

/**
 * As beginRound(), for only as many voters as a quorum needs. It prefers those that have echoed the newest round, and among
 * them the first. So a follower that falls silent is asked in vain only until another one has answered.
 */
export function beginQuorumRound(core: Core, role: LeaderRole): number {
  role.round += 1;
  recordRound(core, role);
  const isAsked = (id: NodeId) =>
    id === core.id || role.progress.get(id)?.wantedRound === role.round;
  const fastestFirst = [...role.progress.values()].sort(
    (a, b) => b.ackedRound - a.ackedRound || a.echoNumber - b.echoNumber,
  );
  for (const progress of fastestFirst) {
    if (quorumHolds(core.membership, isAsked)) break;
    if (isVoter(core.membership, progress.id)) progress.wantedRound = role.round;
  }
  return role.round;
}

/**
 * Whether a follower's request can stand in for a round of heartbeats. It proves that only for its own read: it may be
 * older than any other, so it counts for no round and no lease.
 */
export function confirmsLeadership(core: Core, role: LeaderRole, m: ReadIndexRequest): boolean {
  if (m.term !== core.currentTerm || core.log.commitIndex < role.termStart) return false;
  // After a broken link the sender may have another disk, which only an append reveals.
  if (!role.progress.get(m.from)?.verifiedIndex) return false;
  return quorumHolds(core.membership, id => id === core.id || id === m.from);
}

/** Sends the current round to all followers if a read still waits for it. Call it at each tick. */
export function widenOpenRound(role: LeaderRole): void {
  if (role.pendingReads.length > 0) askAll(role);
}
