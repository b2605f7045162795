// Compares a database file with the cluster's pages.

import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { chunkPagesOf, type FileSize, type Page } from '../../run-format/page-tables.ts';
import type { StoredFile } from '../launcher/site.ts';
import type { Part } from '../state/page-writer.ts';

const MAGIC = 'SQLite format 3\0';
const PAGE_SIZE_AT = 16;
/** This byte is 2 in WAL mode. */
const MODE_AT = 18;

const read = promisify(fs.read);

export interface Header extends FileSize {
  readonly isWal: boolean;
}

/** Reads the header of an open database file. Null unless the file begins as an unencrypted SQLite database does. */
export function headerOf(file: number): Header | null {
  const bytes = Buffer.alloc(MODE_AT + 1);
  fs.readSync(file, bytes, 0, bytes.length, 0);
  if (!bytes.toString('latin1').startsWith(MAGIC)) return null;
  const given = bytes.readUInt16BE(PAGE_SIZE_AT);
  const pageSize = given === 1 ? 65_536 : given;
  const pageCount = Math.floor(fs.fstatSync(file).size / pageSize);
  return { pageSize, pageCount, isWal: bytes[MODE_AT] === 2 };
}

/** As headerOf(), for a path. It opens and closes the file, so SQLite must not have it open in this process. */
export function headerAt(path: string): Header | null {
  const file = fs.openSync(path, 'r');
  try {
    return headerOf(file);
  } finally {
    fs.closeSync(file);
  }
}

/** Yields the pages of the file that differ from the stored ones. No part is the last of its batch. */
export async function* differingParts(
  file: number,
  pageSize: number,
  stored: StoredFile,
): AsyncGenerator<Part, void> {
  const chunkPages = chunkPagesOf(pageSize);
  const bytes = Buffer.allocUnsafe(chunkPages * pageSize);
  let pages: Page[] = [];
  for (let first = 1, count = chunkPages; count === chunkPages; first += chunkPages) {
    const { bytesRead } = await read(file, bytes, 0, bytes.length, (first - 1) * pageSize);
    const known = stored.pageSize === pageSize ? stored.chunk(first) : new Uint8Array(0);
    count = Math.floor(bytesRead / pageSize);
    for (let i = 0; i < count; i++) {
      const from = i * pageSize;
      const to = (i + 1) * pageSize;
      if (to > known.length || bytes.compare(known, from, to, from, to) !== 0)
        pages.push([first + i, Buffer.from(bytes.subarray(from, to))]);
    }
    if (pages.length < chunkPages) continue;
    yield { pages: pages.slice(0, chunkPages) };
    pages = pages.slice(chunkPages);
  }
  if (pages.length > 0) yield { pages };
}
