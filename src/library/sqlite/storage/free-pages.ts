// Clears the free pages in a copy of a database, so that they compress to nearly nothing. Unlike VACUUM this moves no
// row and needs no second copy. The layout of the freelist is part of SQLite's file format.

import type { FileHandle } from 'node:fs/promises';

const HEADER = { bytes: 100, pageSize: 16, firstTrunk: 32, freePages: 36 };

/** Clears the free pages within a piece that was read at this offset of the file. */
export type ClearFreePages = (piece: Uint8Array, offset: number) => void;

/**
 * Reads a database's freelist, and returns a function that clears its pages. A freelist that does not add up may name pages
 * with rows, so nothing is cleared then.
 */
export async function freePagesOf(file: FileHandle): Promise<ClearFreePages> {
  const { buffer: header } = await file.read(Buffer.alloc(HEADER.bytes), 0, HEADER.bytes, 0);
  const stored = header.readUInt16BE(HEADER.pageSize);
  const pageBytes = stored === 1 ? 65_536 : stored;
  const isLeaf = await readFreelist(file, header, pageBytes);
  return (piece, offset) => {
    if (isLeaf === null) return;
    for (let at = -(offset % pageBytes); at < piece.length; at += pageBytes)
      if (isLeaf((offset + at) / pageBytes + 1)) piece.fill(0, Math.max(0, at), at + pageBytes);
  };
}

/** A trunk page has the number of the next trunk, a count, and that many numbers of leaves, whose content is unused. */
async function readFreelist(
  file: FileHandle,
  header: Buffer,
  pageBytes: number,
): Promise<((page: number) => boolean) | null> {
  const TRUNK = 1;
  const LEAF = 2;
  let left = header.readUInt32BE(HEADER.freePages);
  if (left === 0) return null;
  const kinds = new Uint8Array(Math.floor((await file.stat()).size / pageBytes) + 1);
  const add = (page: number, kind: number): boolean => {
    if (page < 2 || kinds[page] !== 0) return false;
    kinds[page] = kind;
    return --left >= 0;
  };
  const trunk = Buffer.alloc(pageBytes);
  for (let page = header.readUInt32BE(HEADER.firstTrunk); page !== 0;) {
    if (!add(page, TRUNK)) return null;
    await file.read(trunk, 0, pageBytes, (page - 1) * pageBytes);
    const end = 8 + 4 * trunk.readUInt32BE(4);
    if (end > pageBytes) return null;
    for (let at = 8; at < end; at += 4) if (!add(trunk.readUInt32BE(at), LEAF)) return null;
    page = trunk.readUInt32BE(0);
  }
  return left === 0 ? page => kinds[page] === LEAF : null;
}
