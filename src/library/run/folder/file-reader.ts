// Rule 26: finds the blocks of a file that differ from the stored ones. An event does not say which bytes have changed, so
// the whole file is compared, unless it is only appended to or is the WAL of a database.

import * as fs from 'node:fs';
import {
  type FileEntry,
  fileEntry,
  locate,
  type Path,
} from '../../sqlite/import-export/folder-entries.ts';
import { accessIn, mtimeIn, unlessGone } from '../copy/disk.ts';
import { type Item, inodeOf, stamp } from '../copy/tree.ts';
import { headerOf } from '../file/file-pages.ts';
import { BlockComparer, type ReadSteps } from './block-comparer.ts';
import type { NextBatch, ReadBlocks } from './next-batch.ts';
import { WalRanges } from './wal-ranges.ts';

export const BLOCK_BYTES = 16 * 1024;
/** A smaller file is compared faster than the descriptors of the application are listed. */
const APPEND_FROM_BYTES = 4 * 1024 * 1024;
/** A pipe that has taken the file's place must not block the launcher. */
const OPEN_FLAGS = fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW | fs.constants.O_NONBLOCK;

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
  readonly #blocks: BlockComparer;

  constructor(parts: FileReaderParts) {
    this.#parts = parts;
    this.#wals = new WalRanges(parts.root);
    this.#blocks = new BlockComparer(parts.batch, parts.readBlocks);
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
      const size = yield* this.#blocks.compare(
        file,
        item.id,
        { ...known, block },
        from,
        wal?.to ?? whole,
      );
      const content = { size, block, mtimeMs: mtimeIn(stat) };
      batch.set(item.id, fileEntry(known.paths, accessIn(stat), content));
      if (from === 0 && wal === null) stamp(item, stat);
      return true;
    } finally {
      fs.closeSync(file);
    }
  }

  /** Its first and last stored blocks show a file that was emptied and written again, or whose header was changed. */
  #appendedFrom(path: Path, item: Item, file: number, size: number): number {
    const known = item.entry as FileEntry;
    if (this.suspects.delete(item) || known.size < APPEND_FROM_BYTES || size <= known.size)
      return 0;
    const last = (Math.floor(known.size / known.block) - 1) * known.block;
    const isSame = (at: number): boolean => this.#blocks.hasBlock(file, item.id, known, at);
    return isSame(0) && isSame(last) && this.#parts.onlyAppends(path) ? known.size : 0;
  }
}

/** The blocks of a database are its pages. */
function blockFor(file: number): number {
  const size = headerOf(file)?.pageSize ?? 0;
  return size >= 512 && Number.isInteger(Math.log2(size)) ? size : BLOCK_BYTES;
}
