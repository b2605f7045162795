// The leader's side of AppendEntries (§5.3): it appends to its own log, sends each follower what it lacks, and follows the
// replies. append-entries.ts has the follower's side, and commit.ts decides what is committed.
//
// A leader never changes an entry of its own log. Where a follower's log differs, the leader goes back until the two match,
// and overwrites the rest. No committed entry is lost by that, because the leader has them all (election.ts).

import { assert } from './assert.ts';
import type { Core, LeaderRole } from './core.ts';
import { wantsCommit } from './extensions/deferred-commits.ts';
import { announceLease } from './extensions/lease.ts';
import { replaceState } from './extensions/lost-state.ts';
import { withMarks } from './extensions/marks.ts';
import { beginRound, contact } from './extensions/rounds.ts';
import { entryBytes } from './log.ts';
import type { AppendAccepted, AppendRejected, AppendRequest } from './messages.ts';
import { Progress } from './progress.ts';
import { membersOf } from './quorum.ts';
import { requestSnapshotRead } from './snapshot.ts';
import {
  type Configuration,
  type Entry,
  type EntryKind,
  type LogId,
  type LogIndex,
  NO_DATA,
  type Proposal,
} from './types.ts';

// ---------------------------------------------------------------------------- leader: own log

/** Appends proposals to the leader's own log (Lead2). flushAppends() sends them with the next Ready. */
export function appendProposals(
  core: Core,
  role: LeaderRole,
  proposals: readonly Proposal[],
): LogId {
  const first = core.log.lastIndex + 1;
  const entries: Entry[] = new Array(proposals.length);
  for (let i = 0; i < proposals.length; i++) {
    const { kind, data, session, sequence } = proposals[i]!;
    const index = first + i;
    entries[i] = { term: core.currentTerm, index, kind, data, session, sequence, config: null };
  }
  appendAsLeader(core, role, entries);
  return { term: core.currentTerm, index: first };
}

/** Appends an entry that no client has proposed: the first one of a term, or a configuration. */
export function appendOwn(
  core: Core,
  role: LeaderRole,
  kind: EntryKind,
  config: Configuration | null = null,
  data: Uint8Array = NO_DATA,
): LogId {
  const index = core.log.lastIndex + 1;
  const entry = { term: core.currentTerm, index, kind, data, session: 0, sequence: 0, config };
  appendAsLeader(core, role, [entry]);
  return { term: core.currentTerm, index };
}

function appendAsLeader(core: Core, role: LeaderRole, entries: readonly Entry[]): void {
  core.log.append(entries);
  for (const entry of entries) role.uncommittedBytes += entryBytes(entry);
}

/** Makes the leader track exactly the peers in the log's newest configuration (§4.1). */
export function syncProgress(core: Core, role: LeaderRole): void {
  const members = new Set(membersOf(core.membership));
  for (const id of role.progress.keys()) {
    if (!members.has(id)) role.progress.delete(id);
  }
  for (const id of members) {
    if (id === core.id || role.progress.has(id)) continue;
    role.progress.set(id, new Progress(id, core.log.lastIndex + 1, beginRound(core, role)));
  }
}

// ---------------------------------------------------------------------------- leader: sending

/** Sends each follower what it lacks. Called once for all that one turn brought. */
export function flushAppends(core: Core, role: LeaderRole): void {
  for (const progress of role.progress.values()) {
    probeIfLost(core, progress);
    while (maybeSendEntries(core, role, progress));
    if (progress.sentRound < progress.wantedRound || wantsCommit(core, role, progress)) {
      sendHeartbeat(core, role, progress);
    }
  }
}

/** Whether flushAppends() would send anything. */
export function wantsFlush(core: Core, role: LeaderRole): boolean {
  for (const progress of role.progress.values()) {
    if (progress.sentRound < progress.wantedRound || isCompactedAway(core, progress)) return true;
    if (wantsCommit(core, role, progress)) return true;
    if (maySendEntries(core, progress)) return true;
  }
  return false;
}

/**
 * Handles a lost window of appends that the log has since compacted. A heartbeat can no longer name the missing entry,
 * so the follower would never reject one; probe from its matchIndex instead.
 */
function probeIfLost(core: Core, progress: Progress): void {
  if (isCompactedAway(core, progress)) progress.becomeProbe(progress.matchIndex + 1);
}

function isCompactedAway(core: Core, progress: Progress): boolean {
  return progress.state === 'replicate' && core.log.term(progress.nextIndex - 1) === undefined;
}

/** Lead3: AppendEntries with the entries from nextIndex on. False when there is nothing to send. */
function maybeSendEntries(core: Core, role: LeaderRole, progress: Progress): boolean {
  const { config, log } = core;
  if (!maySendEntries(core, progress)) return false;
  const prevTerm = log.term(progress.nextIndex - 1);
  if (prevTerm === undefined) {
    beginSnapshot(core, progress);
    return false;
  }
  const entries = log.slice(progress.nextIndex, config.appendEntriesMax, config.appendBytesMax);
  const prev = { term: prevTerm, index: progress.nextIndex - 1 };
  core.cite('Lead3');
  sendAppend(core, role, progress, prev, entries);
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  progress.sentAppend(prev.index + entries.length, bytes);
  return true;
}

function maySendEntries({ config, log }: Core, progress: Progress): boolean {
  if (progress.nextIndex > log.lastIndex) return false;
  if (progress.isPaused(config.inflightMessagesMax, config.inflightBytesMax)) return false;
  // A silent follower gets heartbeats only: its first answer to one starts the entries again.
  return progress.ticksSinceContact <= config.electionTicks;
}

/** An append without entries: proves leadership, carries the commit, finds lost appends. */
function sendHeartbeat(core: Core, role: LeaderRole, progress: Progress): void {
  const { log } = core;
  const index = Math.min(progress.nextIndex - 1, log.lastIndex);
  const term = log.term(index);
  // If the entry before nextIndex is compacted, use a `prev` that every follower accepts, so that heartbeats keep
  // working while the snapshot is sent.
  const prev = term === undefined ? { term: 0, index: 0 } : { term, index };
  sendAppend(core, role, progress, prev, []);
}

function sendAppend(
  core: Core,
  role: LeaderRole,
  progress: Progress,
  prev: LogId,
  entries: readonly Entry[],
): void {
  const append: AppendRequest = {
    kind: 'append',
    from: core.id,
    to: progress.id,
    term: core.currentTerm,
    prev,
    entries,
    leaderCommit: core.log.commitIndex,
    acknowledged: progress.matchIndex,
    round: role.round,
  };
  announceLease(core, append);
  core.send(withMarks(append, core.log.marks.from(progress.verifiedIndex)));
  progress.sentRound = role.round;
  progress.sentCommit = core.log.commitIndex;
}

function beginSnapshot(core: Core, progress: Progress): void {
  progress.becomeSnapshot();
  requestSnapshotRead(core, progress);
}

// ---------------------------------------------------------------------------- leader: replies

/** Records a follower's acknowledgement. The commit index follows after each input (commit.ts). */
export function handleAppendAccepted(core: Core, m: AppendAccepted): void {
  const progress = contact(core, m.from, m.round);
  if (progress === null) return;
  if (m.round >= progress.promise.round) {
    progress.promise = m;
    progress.lacksState = m.lacksState ?? false;
  }
  assert(m.match <= core.log.lastIndex, 'a follower accepts only what this leader has sent');
  // Lead3: update matchIndex and nextIndex for the follower (§5.3). The match comes from the ack,
  // never from what was sent: the ack may answer an earlier append, and the later ones may be lost.
  progress.maybeAdvance(m.match);
  if (progress.state === 'probe') progress.becomeReplicate();
  if (progress.state === 'snapshot' && progress.matchIndex >= core.log.base.index) {
    progress.becomeReplicate();
  }
  if (progress.lacksState) replaceState(core, progress);
}

/** Moves a follower's nextIndex back, after it has found that its log does not match there. */
export function handleAppendRejected(core: Core, m: AppendRejected): void {
  const progress = contact(core, m.from, m.round);
  if (progress === null || isStaleRejection(progress, m)) return;
  // Lead3: after an inconsistency decrement nextIndex and retry (§5.3), here by whole terms.
  const next = Math.min(nextAfterConflict(core, m), m.rejected);
  core.cite('Lead3', `${m.from} rejects prev ${m.rejected}, next ${next}`);
  progress.becomeProbe(next);
}

/** A rejection that was overtaken by a later answer must not take progress back. */
function isStaleRejection(progress: Progress, m: AppendRejected): boolean {
  if (progress.state === 'snapshot') return true;
  if (m.rejected <= progress.matchIndex) return true;
  return progress.state === 'probe' && m.rejected !== progress.nextIndex - 1;
}

/**
 * The next index to try after a follower's hint (conflictHint()). A term's entries all come from one leader, and begin at the
 * same index in every log that has any. So if this log has that term too, the two agree up to its last entry of it. If not,
 * all of the follower's entries of that term must go.
 */
function nextAfterConflict(core: Core, m: AppendRejected): LogIndex {
  if (m.hint.term === 0) return m.hint.index;
  const last = core.log.lastIndexAtMost(m.hint.term, m.rejected);
  return core.log.term(last) === m.hint.term ? last + 1 : m.hint.index;
}
