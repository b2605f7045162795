// Decides whether a replica that the cluster has replaced holds committed entries that the cluster lacks. Its files are
// set aside only if it does not (replica/repair.ts).

import { isSameMark } from '../raft/marks.ts';
import type { LogId, LogIndex, Mark, PartialHistory } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import { clusterIn } from './address-book.ts';

/**
 * The first index at which the replica is known to have committed another entry than the cluster; null if there is none.
 *
 * @param theirs The handshake of a member that lists the new replica. The entry that adds it was written after
 * the old one had stopped, so in a common history it follows every entry that the old replica has committed.
 */
export function forkIndex(parts: readonly PartialHistory[], theirs: Introduction): LogIndex | null {
  if (theirs.history === undefined) return null;
  const { marks } = theirs.history;
  const ownMarks = parts.flatMap(part => part.marks);
  // A cluster that was restored or recovered differs from its predecessor on purpose.
  const origin = theirs.origin?.index ?? 0;
  const isSameCluster =
    parts.some(({ books }) => books.some(book => clusterIn(book) === theirs.cluster)) ||
    marks.some(mark => mark.index > origin && ownMarks.some(other => isSameMark(other, mark)));
  if (!isSameCluster) return null;
  let first = Infinity;
  for (const entry of parts.flatMap(part => part.committed)) {
    if (entry.index <= origin) continue;
    if (entry.index >= theirs.index) first = Math.min(first, theirs.index);
    const mark = ownMarks.find(({ term, index }) => term === entry.term && index <= entry.index);
    first = Math.min(first, differenceUpTo(entry, mark, marks));
  }
  return first === Infinity ? null : first;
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
