// The rules of Figures 2 and 13 that one step of one server is enough to check.

import { isMoreUpToDate } from '../../ui/engine/figure-2.ts';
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

export function checkTerms({ before, after, handled }: Step): Verdict {
  const term = after.currentTerm;
  if (term < before.currentTerm) return ['termDecreased', { from: before.currentTerm, term }];
  if (handled === null) return null;
  const seen = handled.args.term;
  // All2: a higher term makes a follower.
  const isHigher = seen > before.currentTerm;
  if (isHigher && (term < seen || (term === seen && after.role !== 'follower'))) {
    return ['higherTermIgnored', { seen, term, role: after.role }];
  }
  // Cand3: the leader of the same term ends a candidacy.
  const isFromLeader = handled.method === 'appendEntries' && seen === term;
  return isFromLeader && after.role === 'candidate' ? ['leaderNotFollowed', { term }] : null;
}

export function checkRequestVote({ before, after, handled }: Step): Verdict {
  if (handled?.method !== 'requestVote' || !handled.reply.voteGranted) return null;
  const { term, lastLogIndex, lastLogTerm } = handled.args;
  const candidate = serverName(handled.peer);
  if (term < before.currentTerm) return ['oldTermVote', { seen: term, term: before.currentTerm }];
  const own = lastOf(before);
  if (isMoreUpToDate(own, { index: lastLogIndex, term: lastLogTerm })) {
    return ['votedForStale', { candidate, lastLogIndex, lastLogTerm, ...own }];
  }
  const isRecorded = after.currentTerm > term || after.votedFor === handled.peer;
  return isRecorded ? null : ['voteNotRecorded', { candidate, vote: String(after.votedFor) }];
}

export function checkAppendEntries({ before, after, handled }: Step): Verdict {
  if (handled?.method !== 'appendEntries') return null;
  const { term, prevLogIndex, prevLogTerm, entries, leaderCommit } = handled.args;
  const { success } = handled.reply;
  const hasMatch =
    prevLogIndex < before.lastIncludedIndex || termAt(before, prevLogIndex) === prevLogTerm;
  if (success && term < before.currentTerm) {
    return ['oldTermAccepted', { seen: term, term: before.currentTerm }];
  }
  if (success && !hasMatch) return ['acceptedWithoutMatch', { prevLogIndex, prevLogTerm }];
  // AE3. An entry at prevLogIndex with another term conflicts too, so deleting it is safe.
  const conflict = hasMatch ? firstConflict(before, handled.args) : prevLogIndex;
  const lost = firstLost(before, after);
  if (lost !== null && lost < conflict) return ['truncatedWithoutConflict', { index: lost }];
  const missing = success ? firstMissing(after, handled.args) : null;
  if (missing !== null) return ['entriesNotStored', { index: missing }];
  const limit = hasMatch ? Math.min(leaderCommit, prevLogIndex + entries.length) : 0;
  if (after.commitIndex <= Math.max(before.commitIndex, limit)) return null;
  return ['commitBeyondNewEntries', { index: after.commitIndex, limit }];
}

function firstConflict(state: Durable, { prevLogIndex, entries }: AppendEntriesArgs): number {
  const at = entries.findIndex(
    ({ term }, i) => (entryAt(state, prevLogIndex + 1 + i)?.term ?? term) !== term,
  );
  return at === -1 ? Number.POSITIVE_INFINITY : prevLogIndex + 1 + at;
}

/** Returns the first index at which the log lacks an entry of the request. Compacted entries do not count. */
function firstMissing(state: Durable, { prevLogIndex, entries }: AppendEntriesArgs): number | null {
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
  const isWrong =
    after.lastIncludedTerm !== term ||
    lastOf(after).index > Math.max(index, lastOf(before).index) ||
    (mayDiscard ? after.log.length > 0 : lost !== null);
  return isWrong ? ['compactionChangedLog', { index }] : null;
}

export function checkLeaderLog({ before, after, sent, started }: Step): Verdict {
  const leads = after.role === 'leader';
  for (const { isLeader, index, term, command } of started) {
    const isRight = isLeader ? isSameEntry(entryAt(after, index), { term, command }) : true;
    if (isLeader !== leads || !isRight) {
      return ['startResultWrong', { index, term, isLeader: String(isLeader), role: after.role }];
    }
  }
  if (!leads) return null;
  const lost = before.role === 'leader' ? firstLost(before, after) : null;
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

/** The persistent state is saved before a message that may depend on it leaves the server. */
export function checkSaved({ after, sent, handled }: Step, saved: Durable): Verdict {
  const field = handled === null && sent.length === 0 ? null : firstDifference(after, saved);
  if (field === null) return null;
  if (field !== 'currentTerm' && field !== 'votedFor') return ['logNotSaved', { field }];
  return ['voteNotSaved', { field, value: String(after[field]), saved: String(saved[field]) }];
}
