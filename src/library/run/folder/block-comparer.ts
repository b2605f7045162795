// Rule 26: compares a range of a file with its stored blocks, and puts those that differ into the next batch.

import * as fs from 'node:fs';
import { blocksOf, type FileEntry } from '../../sqlite/import-export/folder-entries.ts';
import { chunkPagesOf } from '../../sqlite/import-export/page-tables.ts';
import type { NextBatch, ReadBlocks } from './next-batch.ts';

/**
 * Between two steps, the caller may send full parts. `land` asks that all parts so far be in the local state, and a promise
 * that the caller wait for it.
 */
export type ReadSteps<T = void> = Generator<undefined | 'land' | Promise<void>, T>;

export class BlockComparer {
  readonly #batch: NextBatch;
  readonly #readBlocks: ReadBlocks;
  readonly #buffer = Buffer.allocUnsafe(chunkPagesOf(1));

  constructor(batch: NextBatch, readBlocks: ReadBlocks) {
    this.#batch = batch;
    this.#readBlocks = readBlocks;
  }

  /** Returns the size, which is less than `to` if the file has shrunk meanwhile. */
  *compare(
    file: number,
    id: number,
    known: FileEntry,
    from: number,
    to: number,
  ): ReadSteps<number> {
    const batch = this.#batch;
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

  /** Whether the file has the stored block at this offset. */
  hasBlock(file: number, id: number, known: FileEntry, at: number): boolean {
    const bytes = this.#buffer.subarray(0, fs.readSync(file, this.#buffer, 0, known.block, at));
    return this.#differing(id, known, at, bytes).next().done === true;
  }

  *#differing(
    id: number,
    known: FileEntry,
    at: number,
    bytes: Buffer,
  ): Generator<[block: number, bytes: Buffer], void> {
    const { block } = known;
    const blocks = blocksOf(id, known);
    const first = at / block + 1;
    const pageCount = Math.min(blocks.pageCount, first - 1 + Math.ceil(bytes.length / block));
    const stored = at < known.size ? this.#readBlocks({ ...blocks, pageCount }, first) : null;
    for (let from = 0, number = first; from < bytes.length; from += block, number++) {
      const piece = bytes.subarray(from, from + block);
      const isSame =
        piece.length === Math.min(block, known.size - at - from) &&
        piece.equals(this.#batch.unsent(id, number) ?? stored!.subarray(from, from + piece.length));
      if (!isSame) yield [number, piece];
    }
  }
}
