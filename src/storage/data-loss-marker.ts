// The data-loss marker: the file `condemned` keeps a data directory from being opened after it has lost acknowledged
// data, or its node was removed. Without it a supervisor would restart the node again and again, and the node could
// vote each time.

import type { Disk } from './disk.ts';
import { StorageError } from './log-store.ts';

export const MARKER_FILE = 'condemned';
const REASON_BYTES_MAX = 4096;
/** A crash may come between creating the file and writing the reason. */
const NO_REASON = 'this node was removed, or has lost data; the log of its last run says which.';

/** Writes the marker file durably. */
export async function writeDataLossMarker(disk: Disk, reason: string): Promise<void> {
  const file = await disk.open(MARKER_FILE, 'ifMissing');
  await file.write(0, new TextEncoder().encode(reason));
  await file.sync();
  await file.close();
  await disk.syncDir('');
}

export async function removeDataLossMarker(disk: Disk): Promise<void> {
  await disk.remove(MARKER_FILE);
  await disk.syncDir('');
}

/** Rejects with a StorageError `LOST` if the marker exists. `names` lists the data directory. */
export async function checkNoDataLossMarker(disk: Disk, names: readonly string[]): Promise<void> {
  if (!names.includes(MARKER_FILE)) return;
  const file = await disk.open(MARKER_FILE, 'never');
  const reason = new TextDecoder().decode(await file.read(0, REASON_BYTES_MAX));
  await file.close();
  const message = `${disk.describe(MARKER_FILE)} says: ${reason || NO_REASON}`;
  throw isRemovalReason(reason)
    ? new RemovedError('LOST', message)
    : new StorageError('LOST', message);
}

/** The directory is refused because its node was removed from the cluster. The disk is not at fault. */
export class RemovedError extends StorageError {}

/**
 * The marker file holds only the message of the error that stopped the node, and older releases have written such
 * files, so a removal can be recognized only by its text. The message of the error `REMOVED` must keep these words.
 */
export function isRemovalReason(reason: string): boolean {
  return reason.includes('was removed from its cluster');
}
