// The rules of Figures 2 and 13 on the log that one step of one server is enough to check.

import { serverName } from '../cluster/failure.ts';
import type { AppendEntriesArgs } from '../skeleton.ts';
import {
  commonLength,
  type Durable,
  entryAt,
  firstLost,
  isSameEntry,
  lastOf,
  termAt,
} from './state.ts';
import type { Step, Verdict } from './step.ts';

export function checkAppendEntries({ before, after, handled }: Step): Verdict {
  if (handled?.method !== 'appendEntries') return null;
  const { term, prevLogIndex, prevLogTerm, entries, leaderCommit } = handled.args;
  const { success } = handled.reply;
  const hasMatch =
    prevLogIndex < before.lastIncludedIndex || termAt(before, prevLogIndex) === prevLogTerm;
  if (term < before.currentTerm) {
    return success ? ['oldTermAccepted', { seen: term, term: before.currentTerm }] : null;
  }
  if (success && !hasMatch) return ['acceptedWithoutMatch', { prevLogIndex, prevLogTerm }];
  // AE3. An entry at prevLogIndex with another term conflicts too, so deleting it is safe.
  const conflict = hasMatch ? firstConflict(before, handled.args) : prevLogIndex;
  const lost = firstLost(before, after);
  if (lost !== null && lost < conflict) return ['truncatedWithoutConflict', { index: lost }];
  const missing = success ? firstMissing(after, handled.args) : null;
  if (missing !== null) return ['entriesNotStored', { index: missing }];
  const lastNew = hasMatch ? prevLogIndex + entries.length : 0;
  const lastKept = success ? Math.min(lastOf(before).index, conflict - 1) : lastOf(before).index;
  const end = Math.max(lastKept, lastNew);
  if (lastOf(after).index > end) return ['logTooLong', { index: lastOf(after).index, limit: end }];
  const index = after.commitIndex;
  const limit = Math.min(leaderCommit, lastNew);
  if (index > Math.max(before.commitIndex, limit))
    return ['commitBeyondNewEntries', { index, limit }];
  // AE5, read literally, lowers commitIndex if the request ends before it.
  const least = success && leaderCommit > before.commitIndex ? limit : before.commitIndex;
  return index < least ? ['commitTooLow', { index, limit: least }] : null;
}

/** AE1 and AE2 are the only reasons for a rejection. */
export function checkRejection({ before, handled }: Step): Verdict {
  if (handled?.method !== 'appendEntries' || handled.reply.success) return null;
  const { term, prevLogIndex, prevLogTerm } = handled.args;
  if (term < before.currentTerm) return null;
  const index = before.lastIncludedIndex;
  if (prevLogIndex < index) return ['rejectedBeforeSnapshot', { prevLogIndex, index }];
  const hasMatch = termAt(before, prevLogIndex) === prevLogTerm;
  return hasMatch ? ['rejectedWithMatch', { prevLogIndex, prevLogTerm }] : null;
}

export function checkInstallSnapshot({ before, after, handled }: Step): Verdict {
  if (handled?.method !== 'installSnapshot') return null;
  const { term, lastIncludedIndex: index } = handled.args;
  const last = after.lastIncludedIndex;
  const isChanged = last !== before.lastIncludedIndex;
  if (term < before.currentTerm) {
    return isChanged ? ['oldTermSnapshot', { seen: term, term: before.currentTerm }] : null;
  }
  const isNew = index > Math.max(before.commitIndex, before.lastApplied, before.lastIncludedIndex);
  if ((isNew || isChanged) && last !== index) return ['snapshotNotKept', { index, last }];
  if (after.commitIndex >= before.commitIndex) return null;
  return ['oldSnapshotInstalled', { index, last: before.commitIndex }];
}

/** Only a leader, its AppendEntries and a snapshot change the log or commitIndex. */
export function checkUnchanged({ before, after, handled }: Step): Verdict {
  if (handled?.method === 'appendEntries' && handled.args.term >= before.currentTerm) return null;
  const leads = after.role === 'leader';
  const from = before.commitIndex;
  const index = after.commitIndex;
  const limit = leads ? lastOf(after).index : Math.max(from, after.lastIncludedIndex);
  if (index < from || index > Math.max(from, limit)) return ['commitChanged', { from, index }];
  if (leads || after.lastIncludedIndex !== before.lastIncludedIndex) return null;
  if (after.log === before.log && after.lastIncludedTerm === before.lastIncludedTerm) return null;
  return ['logChanged', { role: after.role }];
}

/** A new leader starts each nextIndex after its log, with or without an empty first entry, and each matchIndex at 0. */
export function checkLeaderIndexes({ before, after }: Step, peers: readonly number[]): Verdict {
  if (after.role !== 'leader') return null;
  for (const peer of peers) {
    const from = before.matchIndex[peer]!;
    const index = after.matchIndex[peer]!;
    if (before.role === 'leader') {
      if (index < from) return ['matchIndexDecreased', { peer, from, index }];
      continue;
    }
    if (index < 0) return ['matchIndexKept', { peer, index }];
    const next = after.nextIndex[peer]!;
    const last = lastOf(before).index;
    if (next > last && next <= lastOf(after).index + 1) continue;
    return ['nextIndexNotReset', { peer, next: String(next), last }];
  }
  return null;
}

function firstConflict(state: Durable, { prevLogIndex, entries }: AppendEntriesArgs): number {
  const at = entries.findIndex(
    ({ term }, i) => (entryAt(state, prevLogIndex + 1 + i)?.term ?? term) !== term,
  );
  return at === -1 ? Number.POSITIVE_INFINITY : prevLogIndex + 1 + at;
}

/** Returns the first index at which the log lacks an entry of the request. Compacted entries do not count. */
export function firstMissing(
  state: Durable,
  { prevLogIndex, entries }: AppendEntriesArgs,
): number | null {
  const at = entries.findIndex((entry, i) => {
    const index = prevLogIndex + 1 + i;
    return index > state.lastIncludedIndex && !isSameEntry(entry, entryAt(state, index));
  });
  return at === -1 ? null : prevLogIndex + 1 + at;
}

/** A snapshot only moves forward, and leaves the entries after it at their indexes (§7). */
export function checkCompaction({ before, after, handled }: Step): Verdict {
  const index = after.lastIncludedIndex;
  if (index === before.lastIncludedIndex) return null;
  if (index < before.lastIncludedIndex) {
    return ['oldSnapshotInstalled', { index, last: before.lastIncludedIndex }];
  }
  const received = handled?.method === 'installSnapshot' ? handled.args : null;
  const term = received?.lastIncludedTerm ?? termAt(before, index);
  const lost = firstLost(before, after);
  // IS7: the log goes if it does not contain the last entry of a received snapshot.
  const mayDiscard = received !== null && termAt(before, index) !== term;
  if (received !== null && !mayDiscard && lost !== null && after.log.length === 0) {
    return ['snapshotDroppedEntries', { index, lost }];
  }
  const isWrong =
    after.lastIncludedTerm !== term ||
    lastOf(after).index > Math.max(index, lastOf(before).index) ||
    (mayDiscard ? after.log.length > 0 : lost !== null);
  return isWrong ? ['compactionChangedLog', { index }] : null;
}

export function checkLeaderLog({ before, after, sent, started }: Step): Verdict {
  const leads = after.role === 'leader';
  for (const { isLeader, index, term, command } of started) {
    const isRight =
      !isLeader ||
      (term === after.currentTerm && isSameEntry(entryAt(after, index), { term, command }));
    if (isLeader !== leads || !isRight) {
      return ['startResultWrong', { index, term, isLeader: String(isLeader), role: after.role }];
    }
  }
  if (!leads) return null;
  const lost = firstLost(before, after);
  if (lost !== null) return ['leaderChangedLog', { index: lost }];
  for (const { method, peer, args } of sent) {
    if (method !== 'appendEntries' || args.term !== after.currentTerm) continue;
    const { prevLogIndex, prevLogTerm } = args;
    const hasPrev =
      prevLogIndex < after.lastIncludedIndex || termAt(after, prevLogIndex) === prevLogTerm;
    const index = hasPrev ? firstMissing(after, args) : prevLogIndex;
    if (index !== null) return ['entriesNotFromLog', { peer: serverName(peer), index }];
  }
  return null;
}

/** Returns the first field of the persistent state in which two states differ, or null. */
export function firstDifference(a: Durable, b: Durable): keyof Durable | null {
  const fields = ['currentTerm', 'votedFor', 'lastIncludedIndex', 'lastIncludedTerm'] as const;
  const field = fields.find(name => a[name] !== b[name]);
  if (field !== undefined) return field;
  if (commonLength(a.log, b.log) < Math.max(a.log.length, b.log.length)) return 'log';
  return a.snapshotData === b.snapshotData ? null : 'snapshotData';
}

/** The persistent state is saved before a message that may depend on it leaves the server, and before a commit. */
export function checkSaved({ before, after, sent, handled }: Step, saved: Durable): Verdict {
  const commitsUnsaved = after.commitIndex > Math.max(before.commitIndex, lastOf(saved).index);
  const isDue = handled !== null || sent.length > 0 || commitsUnsaved;
  const field = isDue ? firstDifference(after, saved) : null;
  if (field === null) return null;
  if (field !== 'currentTerm' && field !== 'votedFor') return ['logNotSaved', { field }];
  return ['voteNotSaved', { field, value: String(after[field]), saved: String(saved[field]) }];
}
