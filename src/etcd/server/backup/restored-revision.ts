// Chooses the revision at which a cluster continues after it has lost writes, so that no fencing token repeats.

import { REVISION_MAX } from '../../kv/mvcc/record.ts';

const REVISION_EPOCH = Date.UTC(2025, 0, 1);
const REVISIONS_PER_MS = 100;
/** The number of revisions to skip if the data is ahead of the clock. etcd's documentation recommends the same for a restore. */
export const REVISION_BUMP = 1_000_000_000;

/**
 * The revision of a restored or recovered cluster. It follows the clock, so it exceeds the revisions of lost writes, and
 * also those of a cluster that was made from the same data before, up to an average of 100,000 writes a second.
 */
export function restoredRevision(inBackup: number, wall: number): number {
  const byClock = Math.min((wall - REVISION_EPOCH) * REVISIONS_PER_MS, REVISION_MAX / 2);
  const revision = byClock > inBackup ? byClock : inBackup + REVISION_BUMP;
  if (revision <= REVISION_MAX / 2) return revision;
  throw new Error(`the backup's revision ${inBackup} leaves too few revisions for later writes`);
}
