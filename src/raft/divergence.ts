// Whether a leader's log and this one are two histories (docs/adr/0023). Logs differ at their ends every
// day, and AE3 repairs that. Two findings are impossible while all disks keep what they confirm:
//
// - the leader lacks an entry that is committed here (Leader Completeness, §5.4.3);
// - the two logs have different leaderships of one term (Election Safety, §5.2).

import type { Core } from './core.ts';
import type { Divergence, Writer } from './io.ts';
import type { Log } from './log.ts';
import { isSameMark, markOf, NO_MARKS } from './marks.ts';
import type { AppendRequest, SnapshotRequest } from './messages.ts';
import type { LogId, LogIndex, Mark, Term } from './types.ts';

type FromLeader = AppendRequest | SnapshotRequest;

/** Null unless the message proves that there are two histories. */
export function divergenceOf(core: Core, m: FromLeader): Divergence | null {
  const { log } = core;
  const theirs = m.marks ?? NO_MARKS;
  if (endAlike(log, theirs, m.term)) return null;
  const index = firstDifference(log, theirs, m.term);
  const settled = settledIndex(core, m);
  const isLedTwice = m.term >= core.currentTerm && hasTermLedTwice(log.marks.all, theirs);
  if (index <= settled || (isLedTwice && index <= log.lastIndex)) {
    return describe(log, m, index, writerAt(theirs, index));
  }
  const other = otherTerm(log, m, settled);
  return other === undefined ? null : describe(log, m, other.index, { term: other.term, mark: 0 });
}

/** The usual case: this log has the sender's own mark, and so all that came before it. */
function endAlike({ marks: { newest } }: Log, theirs: readonly Mark[], term: Term): boolean {
  return newest?.term === term && theirs.length > 0 && isSameMark(newest, theirs.at(-1)!);
}

/** Up to here the sender must have what this log has. A deposed leader may lack later commits. */
function settledIndex({ log, currentTerm }: Core, m: FromLeader): LogIndex {
  if (m.term >= currentTerm) return log.commitIndex;
  return Math.min(log.commitIndex, m.kind === 'append' ? m.leaderCommit : m.meta.last.index);
}

/** The first mark that one log has and the other is known to lack; Infinity when there is none. */
function firstDifference(log: Log, theirs: readonly Mark[], term: Term): LogIndex {
  const own = log.marks.all;
  // A leader that gets its mark in the middle of its term has sent lists without it.
  const isComplete = theirs.at(-1)?.term === term;
  const onlyHere = own.find(mark => (isComplete || mark.term < term) && lacks(theirs, mark));
  const onlyThere = theirs.find(mark => lacks(own, mark) || isUnmarkedAt(log, mark.index));
  return Math.min(onlyHere?.index ?? Infinity, onlyThere?.index ?? Infinity);
}

function lacks(marks: readonly Mark[], mark: Mark): boolean {
  const reachesBack = marks.length > 0 && marks[0]!.index <= mark.index;
  return reachesBack && !marks.some(other => isSameMark(other, mark));
}

function isUnmarkedAt(log: Log, index: LogIndex): boolean {
  const entry = log.entry(index);
  return entry !== undefined && markOf(entry) === null;
}

/** Then equal index and term no longer mean equal entries, and AE2 would accept the wrong ones. */
function hasTermLedTwice(own: readonly Mark[], theirs: readonly Mark[]): boolean {
  return own.some(a => theirs.some(b => a.term === b.term && a.value !== b.value));
}

/** Without marks only terms can tell: the sender names an entry up to `settled` that has another one here. */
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
