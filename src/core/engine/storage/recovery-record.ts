// The recovery record, in the file `followed`: the node has learned that a cluster recovered from one member's data has
// replaced its own. It must still know this after a restart, when no peer may be there to report it. Releases that do
// not know this file ignore it.

import { type Disk, readSmallFile } from './disk.ts';
import { checksum } from './identity.ts';
import { type RecoveryRecord, StorageError } from './log-store.ts';
import { writeNote } from './notes.ts';

const FILE = 'followed';
const FORMAT =
  /^cluster (\d{1,16})\nfollowed by (\d{1,16}) from (\d{1,16})\nchecksum ([0-9a-f]{8})\n$/;

/** Reads the record; null if there is none. `names` lists the data directory. */
export async function readRecoveryRecord(
  disk: Disk,
  names: readonly string[],
): Promise<RecoveryRecord | null> {
  if (!names.includes(FILE)) return null;
  const text = new TextDecoder().decode(await readSmallFile(disk, FILE));
  const match = FORMAT.exec(text);
  if (match !== null && checksum(text.slice(0, text.indexOf('checksum '))) === match[4]) {
    return { of: Number(match[1]), birth: Number(match[2]), index: Number(match[3]) };
  }
  throw new StorageError(
    'CORRUPT',
    `${disk.describe(FILE)} is damaged. It records that a recovered cluster has replaced this node's cluster. ` +
      'Empty the data directory to join that cluster, or remove the file if there is no other cluster',
  );
}

/** Durably replaces the record; null removes it. */
export async function writeRecoveryRecord(
  disk: Disk,
  record: RecoveryRecord | null,
): Promise<void> {
  if (record === null) return writeNote(disk, FILE, null);
  const lines = `cluster ${record.of}\nfollowed by ${record.birth} from ${record.index}\n`;
  return writeNote(disk, FILE, `${lines}checksum ${checksum(lines)}\n`);
}
