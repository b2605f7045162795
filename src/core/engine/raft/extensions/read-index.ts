// Linearizable reads without a log entry: ReadIndex (§6.4).
//
// The problem: a leader can't simply answer from its state. It may have been replaced without knowing, and the new leader
// may have acknowledged writes. An entry for each read would settle that, but costs a sync on a majority. So the leader
// notes its commit index, and then confirms with a round of heartbeats that it still leads. The reader waits until its own
// state machine has applied that index.
//
// Why it is safe: a quorum was still in this term after the read began, so no later leader had been elected by then. Every
// write that was acknowledged before the read was therefore committed by this leader or an earlier one. The noted index
// covers the earlier ones only once this leader has committed an entry of its own term, so reads wait for that first.

import type { Core, LeaderRole } from '../core.ts';
import type { ReadIndexReply, ReadIndexRequest } from '../messages.ts';
import { quorumValue } from '../quorum.ts';
import { type LogIndex, NO_NODE, type NodeId } from '../types.ts';
import { awaitsCommit } from './deferred-commits.ts';
import { holdsLease } from './lease.ts';
import { beginQuorumRound, confirmsLeadership } from './quorum-reads.ts';
import { beginRound } from './rounds.ts';

/** The read index of a node that can't confirm one. The caller retries with a new number. */
const UNKNOWN = -1;

/** Starts a read that was requested on this node. */
export function readIndex(core: Core, read: number): void {
  if (core.role.kind === 'leader') return admitRead(core, core.role, core.id, read);
  if (core.leader === NO_NODE) {
    core.outbox.reads.push({ read, index: null });
    return;
  }
  core.send({ kind: 'readIndex', from: core.id, to: core.leader, term: core.currentTerm, read });
}

export function handleReadIndex(core: Core, m: ReadIndexRequest): void {
  if (core.role.kind !== 'leader') return answer(core, m.from, m.read, UNKNOWN);
  if (!confirmsLeadership(core, core.role, m)) return admitRead(core, core.role, m.from, m.read);
  core.cite('§6.4', `${m.from} and the leader are a quorum`);
  answer(core, m.from, m.read, core.log.commitIndex);
}

export function handleReadIndexReply(core: Core, m: ReadIndexReply): void {
  core.outbox.reads.push({ read: m.read, index: m.index === UNKNOWN ? null : m.index });
  if (m.index === UNKNOWN) core.forgetLeader(m.from, m.term);
}

function admitRead(
  core: Core,
  role: LeaderRole,
  from: NodeId,
  read: number,
  hasWaited = false,
): void {
  // §6.4: before its first commit in this term a leader does not know what is committed.
  if (core.log.commitIndex < role.termStart) {
    core.cite('§6.4', 'the read waits for the first commit of the term');
    role.earlyReads.push({ from, read });
    return;
  }
  const index = core.log.commitIndex;
  if (core.config.leaseReads && !hasWaited && holdsLease(core, role)) {
    core.cite('§6.4.1');
    answer(core, from, read, index);
    return;
  }
  core.cite('§6.4');
  const round = (core.config.readsAskQuorum ? beginQuorumRound : beginRound)(core, role);
  role.pendingReads.push({ read, from, index, round });
}

/**
 * Starts the reads that have waited for the term's first commit, once that has happened. These reads do not use the lease:
 * the caller steps overdue ticks only when a read arrives, so the process may have been paused since.
 */
export function admitEarlyReads(core: Core, role: LeaderRole): void {
  if (role.earlyReads.length === 0 || core.log.commitIndex < role.termStart) return;
  const early = role.earlyReads;
  role.earlyReads = [];
  for (const { from, read } of early) admitRead(core, role, from, read, true);
}

/** Answers the reads whose round a quorum has echoed. They are in the order of their rounds. */
export function releaseReads(core: Core, role: LeaderRole): void {
  if (role.pendingReads.length === 0) return;
  const confirmed = confirmedRound(core, role);
  let released = 0;
  for (const { from, read, index, round } of role.pendingReads) {
    if (round > confirmed) break;
    answer(core, from, read, index);
    released += 1;
  }
  if (released > 0) role.pendingReads = role.pendingReads.slice(released);
}

/** The newest round that a quorum has echoed. */
function confirmedRound(core: Core, role: LeaderRole): number {
  return quorumValue(core.membership, id =>
    id === core.id ? role.round : (role.progress.get(id)?.ackedRound ?? 0),
  );
}

function answer(core: Core, from: NodeId, read: number, index: LogIndex): void {
  if (from === core.id) {
    core.outbox.reads.push({ read, index: index === UNKNOWN ? null : index });
    return;
  }
  if (core.role.kind === 'leader') awaitsCommit(core.role, from, index);
  const term = core.currentTerm;
  core.send({ kind: 'readIndexReply', from: core.id, to: from, term, read, index });
}
