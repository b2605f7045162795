// Reads the header of SQLite's WAL index, the file `-shm` (sqlite.org/walformat.html). Rule `read-only-wal`: it says which frames are
// committed. Their checksums do not, because a writer that was killed leaves valid frames which the next one overwrites.

import { readSync } from 'node:fs';
import { endianness } from 'node:os';
import type { FileSize } from '../../run-format/page-tables.ts';

export interface WalPosition extends FileSize {
  /** Changes whenever the WAL begins again. */
  readonly salt: bigint;
  /** The number of committed frames. */
  readonly frames: number;
  /** The number of frames that a checkpoint has copied to the database, and the number that the last one set out to. */
  readonly copied: number;
  readonly attempted: number;
  /** False while a writer is between the two copies of the header. SQLite's readers would then wait for it. */
  readonly isSettled: boolean;
}

/** The header sizes of the WAL, of each of its frames, and of its index. */
export const HEADER_BYTES = { wal: 32, frame: 24, index: 48 };
/** The byte that SQLite locks while it has the index mapped. It follows the eight locks of sqlite.org/walformat.html. */
export const OPEN_LOCK_BYTE = 128;
const AT = { isInit: 12, pageSize: 14, frames: 16, pageCount: 20, salt: 32, checksum: 40 };
const COPIED_AT = 96;
const ATTEMPTED_AT = 128;
const ATTEMPTS = 1000;
const IS_LITTLE = endianness() === 'LE';

const bytes = Buffer.alloc(136);
const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
const wordAt = (at: number): number => view.getUint32(at, IS_LITTLE);

/**
 * Reads the WAL's position from the header of its index, which has two copies. A writer updates the second copy first, so
 * the first is the older one, and at least one of them is whole.
 */
export function readPosition(index: number): WalPosition {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    if (readSync(index, bytes, 0, bytes.length, 0) < bytes.length) break;
    const from = isWhole(0) ? 0 : HEADER_BYTES.index;
    if (from > 0 && !isWhole(from)) continue;
    const pageSize = view.getUint16(from + AT.pageSize, IS_LITTLE);
    return {
      pageSize: pageSize === 1 ? 65_536 : pageSize,
      pageCount: wordAt(from + AT.pageCount),
      salt: view.getBigUint64(from + AT.salt),
      frames: wordAt(from + AT.frames),
      copied: wordAt(COPIED_AT),
      attempted: wordAt(ATTEMPTED_AT),
      isSettled:
        bytes.compare(bytes, 0, HEADER_BYTES.index, HEADER_BYTES.index, 2 * HEADER_BYTES.index) ===
        0,
    };
  }
  throw new Error("the index of the database's WAL is damaged");
}

function isWhole(from: number): boolean {
  let first = 0;
  let second = 0;
  for (let at = from; at < from + AT.checksum; at += 8) {
    first = (first + wordAt(at) + second) >>> 0;
    second = (second + wordAt(at + 4) + first) >>> 0;
  }
  const sum = from + AT.checksum;
  return bytes[from + AT.isInit] === 1 && first === wordAt(sum) && second === wordAt(sum + 4);
}
