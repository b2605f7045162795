// Names a file that is no SQLite database for what it is.

import * as fs from 'node:fs';

const HEAD_BYTES = 512;
/** The first bytes of gzip, zip, zstd, xz and bzip2, as Latin-1. */
const ARCHIVES = ['\x1f\x8b\b', 'PK\x03\x04', '\x28\xb5\x2f\xfd', '\xfd7zXZ', 'BZh'];
const TAR_MAGIC_AT = 257;
const SQL_TEXT = /^(\xef\xbb\xbf)?\s*(--|\/\*|(PRAGMA|BEGIN|CREATE|INSERT|DROP|SET)\b)[^\0]*$/i;

/**
 * The error for a file that is no SQLite database, which says what it seems to be. This opens and closes the file, so SQLite
 * must not have it open in this process.
 */
export function notSqliteError(path: string): Error {
  const head = headOf(path);
  if (ARCHIVES.some(magic => head.startsWith(magic)) || head.startsWith('ustar', TAR_MAGIC_AT))
    return new Error(`${path} is an archive, not a SQLite database. Unpack it first`);
  if (SQL_TEXT.test(head))
    return new Error(
      `${path} is a dump in SQL text, not a SQLite database. Load it into a new file first, as with sqlite3 -bail new.db < dump.sql`,
    );
  return new Error(
    `${path} is encrypted, or is no SQLite database. Check --file. To protect the data at rest, encrypt the volume instead of the file`,
  );
}

function headOf(path: string): string {
  const bytes = Buffer.alloc(HEAD_BYTES);
  const file = fs.openSync(path, 'r');
  try {
    return bytes.toString('latin1', 0, fs.readSync(file, bytes));
  } finally {
    fs.closeSync(file);
  }
}
