// The data-loss marker: the file `condemned` keeps a data directory from being opened after it has lost acknowledged
// data, or its node was removed. Without it a supervisor would restart the node again and again, and the node could
// vote each time.
//
// The file holds the message of the error that stopped the node. Since 0.6 that begins with the error's code.

import { type Disk, readSmallFile } from './disk.ts';
import { StorageError } from './log-store.ts';

export const MARKER_FILE = 'condemned';
const CODE = /^([A-Z_]+): /;
/** The words by which 0.5 and earlier recognise a removal. The error `REMOVED` keeps them, for a rollback. */
const REMOVAL_WITHOUT_CODE = 'was removed from its cluster';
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
  const reason = new TextDecoder().decode(await readSmallFile(disk, MARKER_FILE));
  const message = `${disk.describe(MARKER_FILE)} says: ${reason.replace(CODE, '') || NO_REASON}`;
  throw isRemovalReason(reason)
    ? new RemovedError('LOST', message)
    : new StorageError('LOST', message);
}

/** The directory is refused because its node was removed from the cluster. The disk is not at fault. */
export class RemovedError extends StorageError {}

export function isRemovalReason(reason: string): boolean {
  const code = CODE.exec(reason)?.[1];
  return code === undefined ? reason.includes(REMOVAL_WITHOUT_CODE) : code === 'REMOVED';
}
