// The records of the undo journal (blobs.ts), and the checksums of the journal and of the applied position.
//
//     number(4) checksum(4)    a blob. Releases up to 0.4 write only the number
//     "applied"                a blob that removes a key which never exists: 0xff, then the position's checksum
//
// Releases up to 0.4 refuse unknown tables and header records, but they apply and delete every journal record when they
// open a database. So they accept this layout, and never leave an outdated checksum beside a position that they write.

import { Table } from '../backend/backend.ts';
import { compareBytes, EMPTY } from '../bytes.ts';
import { BlobWriter } from './blobs.ts';
import { CHECKSUM_BYTES, checksumOf, damaged, writeChecksum } from './checksum.ts';

export const POSITION_CHECKSUM_KEY = new TextEncoder().encode('applied');
const NUMBER_BYTES = 4;
/** No key of the table META begins with this byte. */
const UNUSED_PREFIX = Uint8Array.of(0xff);

export function blobKey(number: number, blob: Uint8Array): Uint8Array {
  const prefix = new Uint8Array(NUMBER_BYTES);
  new DataView(prefix.buffer).setUint32(0, number);
  return withChecksum(prefix, blob);
}

export function isBlobKey(key: Uint8Array): boolean {
  return compareBytes(key, POSITION_CHECKSUM_KEY) !== 0;
}

export function checkBlob(key: Uint8Array, blob: Uint8Array): void {
  if (key.length === NUMBER_BYTES) return;
  if (compareBytes(key, withChecksum(key.subarray(0, NUMBER_BYTES), blob)) !== 0)
    throw damaged('its undo journal does not match its checksum');
}

/** Returns the value to store at POSITION_CHECKSUM_KEY, in the transaction that writes the encoded position. */
export function positionChecksum(position: Uint8Array): Uint8Array {
  const blob = new BlobWriter();
  blob.add(Table.META, withChecksum(UNUSED_PREFIX, position), null);
  return blob.take()!;
}

/**
 * Throws if the applied position does not match its checksum.
 * @param checksum Undefined in a new database, and after an older release has opened the database.
 */
export function checkPosition(
  position: Uint8Array | undefined,
  checksum: Uint8Array | undefined,
): void {
  if (checksum !== undefined && compareBytes(checksum, positionChecksum(position ?? EMPTY)) !== 0)
    throw damaged('its applied position does not match its checksum');
}

/** Returns the prefix, followed by the checksum of prefix and content. */
function withChecksum(prefix: Uint8Array, content: Uint8Array): Uint8Array {
  const key = new Uint8Array(prefix.length + CHECKSUM_BYTES);
  key.set(prefix);
  writeChecksum(checksumOf(prefix, content), key, prefix.length);
  return key;
}
