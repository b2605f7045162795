// The follower's side of AppendEntries (§5.3). replication.ts has the leader's.
//
// It keeps the Log Matching property: if two logs have an entry with the same index and term, they are equal up to it. A term
// has one leader, which writes each index once, so index and term identify an entry. A follower takes entries only if it has
// the one before them (AE2), which it took under the same condition, and so on back to the start.

import type { Core } from './core.ts';
import { onlyTellsCommit } from './extensions/deferred-commits.ts';
import { offerRest } from './extensions/rest.ts';
import type { AppendAccepted, AppendRejected, AppendRequest } from './messages.ts';
import type { Entry, LogId, LogIndex } from './types.ts';

/** Checks an AppendEntries, takes its entries and its commit index, and replies. */
export function handleAppend(core: Core, m: AppendRequest): void {
  // AE1: reply false if term < currentTerm (§5.1). The reply's term makes the sender step down.
  if (m.term < core.currentTerm) {
    core.cite('AE1', `term ${m.term} is older than ${core.currentTerm}`);
    replyRejected(core, m, { term: 0, index: core.log.lastIndex + 1 });
    return;
  }
  const { log } = core;
  // Everything up to the commit agrees with any leader of this term; an old append that starts
  // before it has nothing new to check, and its prev may be compacted.
  if (m.prev.index < log.commitIndex && log.term(m.prev.index) !== m.prev.term) {
    replyAccepted(core, m, log.commitIndex);
    return;
  }
  // AE2: reply false if the log has no entry at prevLogIndex whose term matches (§5.3).
  if (!log.matches(m.prev)) {
    core.cite('AE2', describeMismatch(core, m.prev));
    replyRejected(core, m, conflictHint(core, m.prev));
    return;
  }
  const lastNew = m.prev.index + m.entries.length;
  takeEntries(core, m.entries);
  if (!onlyTellsCommit(core, m)) replyAccepted(core, m, lastNew);
  commitFrom(core, m, lastNew);
}

function takeEntries(core: Core, entries: readonly Entry[]): void {
  const { log } = core;
  // Only a conflict truncates. A delayed append may be shorter than the log, whose later entries this node has acknowledged
  // meanwhile. The leader may have committed them on that word.
  let fresh = 0;
  while (fresh < entries.length && log.matches(entries[fresh]!)) fresh += 1;
  if (fresh === entries.length) return;
  const first = entries[fresh]!;
  if (first.index <= log.lastIndex) {
    // AE3: delete the existing entry that conflicts and all that follow it (§5.3).
    core.cite('AE3', `entry ${first.index} has term ${log.term(first.index)}, not ${first.term}`);
    log.truncate(first.index);
    core.forgetWrites(first.index);
  }
  // AE4: append any new entries not already in the log.
  core.cite('AE4');
  log.append(fresh === 0 ? entries : entries.slice(fresh));
}

/**
 * AE5: commitIndex = min(leaderCommit, index of last new entry). The append has shown that the logs agree only up to that
 * entry. Beyond it this log may still have an old leader's entries, at indexes that the new leader has committed otherwise.
 */
function commitFrom(core: Core, m: AppendRequest, lastNew: LogIndex): void {
  const commit = Math.min(m.leaderCommit, lastNew);
  if (commit <= core.log.commitIndex) return;
  core.cite('AE5');
  core.log.commitTo(commit);
}

/**
 * Acknowledges the log up to `agreed`. The leader counts that towards a commit, so an acknowledgement never claims more than
 * is on the disk when it leaves. A heartbeat is answered at once with the part that is durable already.
 */
function replyAccepted(core: Core, m: AppendRequest, agreed: LogIndex): void {
  const durableMatch = Math.min(agreed, core.log.stableIndex);
  const isDurable = core.isVoteDurable && (m.entries.length === 0 || durableMatch === agreed);
  const ack: AppendAccepted = {
    kind: 'appendAccepted',
    from: core.id,
    to: m.from,
    term: core.currentTerm,
    match: isDurable ? durableMatch : agreed,
    round: m.round,
    patienceMs: core.patienceMs,
    lacksState: core.log.lacksState,
  };
  offerRest(core, ack);
  core.lastAck = ack;
  // An ack that depends on no pending write is sent at once, so that read confirmations do not wait for the disk.
  if (isDurable) core.send(ack);
  else sendAckAfterPersist(core, ack);
}

/** Merges consecutive acks to the same leader in one turn: the last one covers them all. */
function sendAckAfterPersist(core: Core, ack: AppendAccepted): void {
  const acks = core.outbox.afterPersist;
  const before = acks.at(-1);
  const covers =
    before?.kind === 'appendAccepted' && before.to === ack.to && before.term === ack.term;
  if (covers && before.match <= ack.match) acks.pop();
  core.sendAfterPersist(ack);
}

function replyRejected(core: Core, m: AppendRequest, hint: LogId): void {
  const reply: AppendRejected = {
    kind: 'appendRejected',
    from: core.id,
    to: m.from,
    term: core.currentTerm,
    rejected: m.prev.index,
    hint,
    round: core.roundToEcho(m),
  };
  if (core.isVoteDurable) core.send(reply);
  else core.sendAfterPersist(reply);
}

/**
 * Tells the leader where to try next: the term of the conflicting entry and its first index here, or the end of a log that is
 * too short. Going back by one entry would cost a round trip for each, and this costs one for each term (§5.3).
 *
 * A hint can't harm, because AE2 checks the next attempt like any other. If it leads too far back, the leader only resends
 * entries that this node has, and takeEntries() skips them.
 */
function conflictHint(core: Core, prev: LogId): LogId {
  const { log } = core;
  const term = log.term(prev.index);
  if (term === undefined) return { term: 0, index: log.lastIndex + 1 };
  return { term, index: log.firstIndexOfTerm(term, prev.index) };
}

function describeMismatch(core: Core, prev: LogId): string {
  const term = core.log.term(prev.index);
  if (term === undefined) return `no entry ${prev.index}, the log ends at ${core.log.lastIndex}`;
  return `entry ${prev.index} has term ${term}, not ${prev.term}`;
}
