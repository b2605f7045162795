// Detects that the leader's log and the local log have different histories.
//
// The problem: after a disk has lost what it had confirmed, a leader may lack a committed entry. AE3 would then overwrite the
// last copies of an acknowledged write, and nobody would notice. So a follower compares the leader's marks (marks.ts) with
// its own before it takes anything, and halts with its data intact (evidence.ts).
//
// Why it is safe: conflicting tails are normal, and are left to AE3. A node halts only for two findings, which are
// impossible as long as every disk keeps what it has confirmed:
//
// - the leader lacks an entry that is committed here (Leader Completeness, §5.4.3);
// - the two logs have different leaders for one term (Election Safety, §5.2).

import { assert } from '../assert.ts';
import type { Core } from '../core.ts';
import { appendNoop } from '../election.ts';
import type { Divergence, Writer } from '../io.ts';
import type { Log } from '../log.ts';
import type { AppendRequest, SnapshotRequest } from '../messages.ts';
import type { LogId, LogIndex, Mark, Term } from '../types.ts';
import { isSameMark, lacks, markOf, NO_MARKS } from './marks.ts';

type FromLeader = AppendRequest | SnapshotRequest;

/** Sets the leadership mark. A current leader writes it at once, because its term may last for months. */
export function useMark(core: Core, value: number): void {
  assert(Number.isSafeInteger(value) && value > 0, 'a mark is a safe integer above 0');
  if (core.mark !== 0) return;
  core.mark = value;
  if (core.role.kind === 'leader') appendNoop(core, core.role);
}

/** Describes how the sender's history differs from the local one. Null unless the message proves that it does. */
export function divergenceOf(core: Core, m: FromLeader): Divergence | null {
  const { log } = core;
  const theirs = m.marks ?? NO_MARKS;
  if (hasSendersMark(log, theirs, m.term)) return null;
  const index = firstDifference(log, theirs, m.term);
  const settled = settledIndex(core, m);
  const isLedTwice = m.term >= core.currentTerm && hasTermLedTwice(log.marks.all, theirs);
  if (index <= settled || (isLedTwice && index <= log.lastIndex)) {
    return describe(log, m, index, writerAt(theirs, index));
  }
  const other = otherTerm(log, m, settled);
  return other === undefined ? null : describe(log, m, other.index, { term: other.term, mark: 0 });
}

/** The usual case: this log has the sender's current mark, and therefore everything before it. */
function hasSendersMark({ marks: { newest } }: Log, theirs: readonly Mark[], term: Term): boolean {
  return newest?.term === term && theirs.length > 0 && isSameMark(newest, theirs.at(-1)!);
}

/** The index up to which the sender's log must equal this one. A deposed leader may lack later commits. */
function settledIndex({ log, currentTerm }: Core, m: FromLeader): LogIndex {
  if (m.term >= currentTerm) return log.commitIndex;
  return Math.min(log.commitIndex, m.kind === 'append' ? m.leaderCommit : m.meta.last.index);
}

/** The first mark that one log has and the other is known to lack; Infinity when there is none. */
function firstDifference(log: Log, theirs: readonly Mark[], term: Term): LogIndex {
  const own = log.marks.all;
  // A leader that got its mark in the middle of its term has sent earlier lists without it.
  const isComplete = theirs.at(-1)?.term === term;
  const onlyHere = own.find(mark => (isComplete || mark.term < term) && lacks(theirs, mark));
  const onlyThere = theirs.find(mark => lacks(own, mark) || isUnmarkedAt(log, mark.index));
  return Math.min(onlyHere?.index ?? Infinity, onlyThere?.index ?? Infinity);
}

function isUnmarkedAt(log: Log, index: LogIndex): boolean {
  const entry = log.entry(index);
  return entry !== undefined && markOf(entry) === null;
}

/** If one term had two leaders, equal index and term no longer imply equal entries, and AE2 would accept wrong ones. */
function hasTermLedTwice(own: readonly Mark[], theirs: readonly Mark[]): boolean {
  return own.some(a => theirs.some(b => a.term === b.term && a.value !== b.value));
}

/** The check for logs without marks: finds an entry of the message, up to `settled`, whose term differs locally. */
function otherTerm(log: Log, m: FromLeader, settled: LogIndex): LogId | undefined {
  const first = m.kind === 'append' ? m.prev : m.meta.last;
  if (first.index > settled) return undefined;
  if (contradicts(log, first)) return first;
  if (m.kind !== 'append' || first.index === settled) return undefined;
  return m.entries.find(entry => entry.index <= settled && contradicts(log, entry));
}

function contradicts(log: Log, { index, term }: LogId): boolean {
  return (log.term(index) ?? term) !== term;
}

function describe(log: Log, m: FromLeader, index: LogIndex, theirs: Writer): Divergence {
  const marked = writerAt(log.marks.all, index);
  const term = log.term(index) ?? marked.term;
  const own = term === marked.term ? marked : { term, mark: 0 };
  const { commitIndex, last } = log;
  return { kind: 'diverged', leader: m.from, term: m.term, index, own, theirs, commitIndex, last };
}

function writerAt(marks: readonly Mark[], index: LogIndex): Writer {
  const mark = marks.findLast(known => known.index <= index);
  return { term: mark?.term ?? 0, mark: mark?.value ?? 0 };
}
