// Rule 26: finds the blocks of a file that differ from the stored ones. An event does not say which bytes have changed, so
// the whole file is compared, unless it is only appended to or is the WAL of a database.

import * as fs from 'node:fs';
import {
  blocksOf,
  type FileEntry,
  fileEntry,
  locate,
  type Path,
} from '../../sqlite/import-export/folder-entries.ts';
import { chunkPagesOf } from '../../sqlite/import-export/page-tables.ts';
import { accessIn, mtimeIn, unlessGone } from '../copy/disk.ts';
import { type Item, inodeOf, stamp } from '../copy/tree.ts';
import { headerOf } from '../file/file-pages.ts';
import type { NextBatch, ReadBlocks } from './next-batch.ts';
import { WalRanges } from './wal-ranges.ts';

export const BLOCK_BYTES = 16 * 1024;
/** A smaller file is compared faster than the descriptors of the application are listed. */
const APPEND_FROM_BYTES = 4 * 1024 * 1024;
/** A pipe that has taken the file's place must not block the launcher. */
const OPEN_FLAGS = fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK;

/** Between two steps, the caller may send full parts. `land` asks that all parts so far be in the local state. */
export type ReadSteps<T = void> = Generator<undefined | 'land', T>;

export interface FileReaderParts {
  readonly root: string;
  readonly batch: NextBatch;
  readonly readBlocks: ReadBlocks;
  /** Whether the application has the file open for writing, and only with O_APPEND. */
  onlyAppends(path: Path): boolean;
}

export class FileReader {
  /** These are compared whole the next time. */
  readonly suspects = new WeakSet<Item>();
  readonly #parts: FileReaderParts;
  readonly #wals: WalRanges;
  readonly #buffer = Buffer.allocUnsafe(chunkPagesOf(1));

  constructor(parts: FileReaderParts) {
    this.#parts = parts;
    this.#wals = new WalRanges(parts.root);
  }

  /** Returns false if the path has become something else. An event is then on its way. */
  *read(path: Path, item: Item, seen: fs.BigIntStats): ReadSteps<boolean> {
    const { root, batch } = this.#parts;
    if (batch.isUnlanded(item.id)) yield 'land';
    batch.touch(item.id);
    item.changedNs = null;
    // An empty file need not be readable, as tar's placeholder for a link is not.
    if (seen.size === 0n) {
      this.#wals.forget(item);
      const content = { ...(item.entry as FileEntry), size: 0, mtimeMs: mtimeIn(seen) };
      batch.set(item.id, fileEntry(item.entry.paths, accessIn(seen), content));
      stamp(item, seen);
      return true;
    }
    const file = unlessGone(() => fs.openSync(locate(root, path), OPEN_FLAGS));
    if (file === null) return false;
    try {
      const stat = fs.fstatSync(file, { bigint: true });
      if (inodeOf(stat) !== item.inode || !stat.isFile()) return false;
      const known = item.entry as FileEntry;
      const block = known.size > 0 ? known.block : blockFor(file);
      const whole = Number(stat.size);
      const wal = this.#wals.rangeOf(path, item, file, whole);
      const from = wal?.from ?? this.#appendedFrom(path, item, file, whole);
      const size = yield* this.#compare(file, item.id, { ...known, block }, from, wal?.to ?? whole);
      const content = { size, block, mtimeMs: mtimeIn(stat) };
      batch.set(item.id, fileEntry(known.paths, accessIn(stat), content));
      if (from === 0 && wal === null) stamp(item, stat);
      return true;
    } finally {
      fs.closeSync(file);
    }
  }

  /** Returns the size, which is less than `to` if the file has shrunk meanwhile. */
  *#compare(
    file: number,
    id: number,
    known: FileEntry,
    from: number,
    to: number,
  ): ReadSteps<number> {
    const { batch } = this.#parts;
    const wasRead = batch.touch(id).bytes > 0;
    for (let at = from - (from % known.block); at < to; at += this.#buffer.length) {
      yield;
      // That step may have sent rows of the earlier reading.
      if (wasRead && batch.isUnlanded(id)) yield 'land';
      const wanted = Math.min(this.#buffer.length, to - at);
      const bytes = this.#buffer.subarray(0, fs.readSync(file, this.#buffer, 0, wanted, at));
      for (const [number, piece] of this.#differing(id, known, at, bytes))
        batch.put(id, number, Buffer.from(piece));
      if (bytes.length < wanted) return at + bytes.length;
    }
    return to;
  }

  *#differing(
    id: number,
    known: FileEntry,
    at: number,
    bytes: Buffer,
  ): Generator<[block: number, bytes: Buffer], void> {
    const { batch, readBlocks } = this.#parts;
    const { block } = known;
    const blocks = blocksOf(id, known);
    const first = at / block + 1;
    const pageCount = Math.min(blocks.pageCount, first - 1 + Math.ceil(bytes.length / block));
    const stored = at < known.size ? readBlocks({ ...blocks, pageCount }, first) : null;
    for (let from = 0, number = first; from < bytes.length; from += block, number++) {
      const piece = bytes.subarray(from, from + block);
      const isSame =
        piece.length === Math.min(block, known.size - at - from) &&
        piece.equals(batch.unsent(id, number) ?? stored!.subarray(from, from + piece.length));
      if (!isSame) yield [number, piece];
    }
  }

  /** Its first and last stored blocks show a file that was emptied and written again, or whose header was changed. */
  #appendedFrom(path: Path, item: Item, file: number, size: number): number {
    const known = item.entry as FileEntry;
    if (this.suspects.delete(item) || known.size < APPEND_FROM_BYTES || size <= known.size)
      return 0;
    const last = (Math.floor(known.size / known.block) - 1) * known.block;
    const isSame = (at: number): boolean => {
      const bytes = this.#buffer.subarray(0, fs.readSync(file, this.#buffer, 0, known.block, at));
      return this.#differing(item.id, known, at, bytes).next().done === true;
    };
    return isSame(0) && isSame(last) && this.#parts.onlyAppends(path) ? known.size : 0;
  }
}

/** The blocks of a database are its pages. */
function blockFor(file: number): number {
  const size = headerOf(file)?.pageSize ?? 0;
  return size >= 512 && Number.isInteger(Math.log2(size)) ? size : BLOCK_BYTES;
}
