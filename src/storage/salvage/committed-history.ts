// Reads what a damaged log is known to have committed, so that it can be compared with the cluster's before a repair.

import { markOf } from '../../raft/marks.ts';
import type { History } from '../../raft/types.ts';
import { intactEntries, outlineOf } from './intact-entries.ts';
import type { ScannedRecord } from './scan-log.ts';

/** Damage only shortens the result: it ends at the last entry that is certainly committed. Null if nothing is known. */
export function committedHistory(records: readonly ScannedRecord[]): History | null {
  const base = outlineOf(records).bases.at(-1);
  if (base === undefined) return null;
  const { entries, commitIndex } = intactEntries(base.last, records);
  const later = entries.flatMap(entry => markOf(entry) ?? []);
  return { commitIndex, marks: [...(base.marks ?? []), ...later] };
}
