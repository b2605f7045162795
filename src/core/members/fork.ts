// Compares a replica's history with its cluster's, before the replica accepts its removal (removal.ts) or gives up its
// files (replica/repair.ts). Damage only removes evidence, so finding no difference does not make two histories the same.
//
//   forked    an entry that the replica has committed differs from the cluster's
//   same      the replica holds nothing, or the cluster has the last entry of its log and of its database
//   unknown   anything else: the end of the log or its mark is lost, the cluster lacks an uncommitted entry or sends no
//             marks, or the files are another cluster's

import { isSameMark } from '../engine/raft/extensions/marks.ts';
import type { History, LogId, LogIndex, Mark, PartialHistory } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import { clusterIn } from './address-book.ts';

export type Comparison =
  | { readonly kind: 'same' | 'unknown' }
  /** `index` is the first at which the histories are known to differ. */
  | { readonly kind: 'forked'; readonly index: LogIndex };

/** The history in one part of a replica: its log with the snapshot files, or its database. */
export interface Evidence extends PartialHistory {
  /** The last entry that this part holds, committed or not; index 0 if it holds none. Absent if damage hides it. */
  readonly end?: LogId;
  /** Set if the part is known to belong to the cluster that it is compared with. */
  readonly isOfCluster?: true;
}

export interface ClusterHistory extends Pick<Introduction, 'cluster' | 'origin' | 'history'> {
  /**
   * The index of the entry that has added the replica's successor. That entry was written after the replica had stopped,
   * so in a common history it follows every entry that the replica has committed.
   */
  readonly replacedAt?: LogIndex;
}

/** No leader has this term. Its entries are those of a bootstrap or a restore, and hold no acknowledged write. */
const FIRST_TERM = 1;
const SAME: Comparison = { kind: 'same' };
const UNKNOWN: Comparison = { kind: 'unknown' };

/**
 * Compares this replica's history with the cluster's.
 * @param parts The log, and then the database if there is one. Null for a part that can't be read.
 */
export function compareHistories(
  parts: readonly (Evidence | null)[],
  theirs: ClusterHistory,
): Comparison {
  if (parts.every(part => part?.end?.index === 0)) return SAME;
  if (theirs.history === undefined) return UNKNOWN;
  const { marks } = theirs.history;
  const { replacedAt = Infinity } = theirs;
  const read = parts.filter(part => part !== null);
  const ownMarks = read.flatMap(part => part.marks);
  // A cluster that was restored or recovered differs from its predecessor on purpose.
  const origin = theirs.origin?.index ?? 0;
  const isSameCluster =
    read.some(part => part.isOfCluster || part.books.some(b => clusterIn(b) === theirs.cluster)) ||
    marks.some(mark => mark.index > origin && ownMarks.some(other => isSameMark(other, mark)));
  if (!isSameCluster) return UNKNOWN;

  let index = Infinity;
  for (const entry of read.flatMap(part => part.committed)) {
    if (entry.index <= origin) continue;
    if (entry.index >= replacedAt) index = Math.min(index, replacedAt);
    index = Math.min(index, differenceUpTo(entry, writerOf(entry, ownMarks), marks));
  }
  if (index < Infinity) return { kind: 'forked', index };

  // Equal entries have equal pasts (§5.3).
  const isShared = ({ end, marks: own }: Evidence): boolean => {
    if (end === undefined || end.index >= replacedAt) return false;
    const writer = writerOf(end, own);
    if (writer === undefined) return end.term <= FIRST_TERM;
    const other = marks.findLast(mark => mark.index <= end.index);
    return other !== undefined && isSameMark(writer, other);
  };
  // A database has applied only entries of its log, so a log that holds any speaks for one that can't be read.
  const isCovered = read.length === parts.length || (parts[0]?.end?.index ?? 0) > 0;
  return isCovered && read.every(isShared) ? SAME : UNKNOWN;
}

/** The history of a running replica, up to an index that the other side has committed too. */
export function evidenceOf({ marks, commitIndex }: History, limit: LogIndex): Evidence {
  const last = Math.min(commitIndex, limit);
  const committed = marks
    .filter(mark => mark.index <= last)
    .flatMap((mark, i, all) => [
      mark,
      { term: mark.term, index: (all[i + 1]?.index ?? last + 1) - 1 },
    ]);
  return { committed, marks, books: [], isOfCluster: true };
}

function writerOf(entry: LogId, marks: readonly Mark[]): Mark | undefined {
  return marks.find(({ term, index }) => term === entry.term && index <= entry.index);
}

/** An index up to `entry` at which the log with `marks` differs; Infinity if none is known. `own` wrote the entry. */
function differenceUpTo(entry: LogId, own: Mark | undefined, marks: readonly Mark[]): LogIndex {
  const before = marks.filter(({ index }) => index <= entry.index);
  const writer = before.at(-1);
  if (writer === undefined) return Infinity;
  const ofLaterTerm = before.find(({ term }) => term > entry.term);
  if (ofLaterTerm !== undefined) return ofLaterTerm.index;
  if (own !== undefined)
    return isSameMark(own, writer) ? Infinity : Math.max(own.index, writer.index);
  return marks.some(({ term }) => term === entry.term) ? Infinity : entry.index;
}
