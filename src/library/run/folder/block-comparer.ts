// Rule `whole-comparison`: compares a range of a file with its stored blocks, and puts those that differ into the next batch. A block of zeros
// gets no row, and a hole is not read.

import { createCipheriv, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { blocksOf, type FileEntry } from '../../run-format/folder-entries.ts';
import { chunkPagesOf } from '../../run-format/page-tables.ts';
import type { Item } from '../copy/tree.ts';
import type { StoredPages } from '../launcher/site.ts';
import { IS_LINUX, nextData } from '../system/linux.ts';
import type { NextBatch } from './next-batch.ts';

/**
 * The steps of reading the folder's changes. Between two steps, the caller may send full parts. `land` asks that all parts
 * so far be in the local state, and a promise that the caller wait for it.
 */
export type ReadSteps<T = void> = Generator<undefined | 'land' | Promise<void>, T>;

/** The local state's rows, with the staged ones. */
export type StagedRows = Pick<StoredPages, 'stagedBlocks' | 'nextStagedBlock' | 'mayOmitZeros'>;

export interface Compared {
  /** Less than the range's end if the file has shrunk meanwhile. */
  readonly size: number;
  /** Whether the file has grown by a block that has no row. */
  readonly hasNewHoles: boolean;
  /** The offset of the first block that differs, or Infinity. */
  readonly firstChange: number;
}

const CHUNK_BYTES = chunkPagesOf(1);
const HASHED_FROM_BYTES = 4 * CHUNK_BYTES;
const ZEROS = Buffer.alloc(CHUNK_BYTES);
const NO_BYTES = Buffer.alloc(0);
const HASH = { key: randomBytes(16), nonce: Buffer.alloc(12) };

/** One comparison of a file. */
interface Pass {
  readonly id: number;
  readonly known: FileEntry;
  readonly omitsZeros: boolean;
  /** The first block from this one on that has a row, stored or unsent. The blocks must not go back. */
  nextRow(block: number): number;
  hasNewHoles: boolean;
  firstChange: number;
}

export class BlockComparer {
  readonly #batch: NextBatch;
  readonly #rows: StagedRows;
  readonly #buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  /** The hashes of a large file's stored chunks, by their offsets. Reading the rows takes several times as long. */
  readonly #hashes = new WeakMap<Item, Map<number, string>>();

  constructor(batch: NextBatch, rows: StagedRows) {
    this.#batch = batch;
    this.#rows = rows;
  }

  /** Something else writes the file's rows from now on. */
  forget(item: Item): void {
    this.#hashes.delete(item);
  }

  *compare(
    file: number,
    item: Item,
    known: FileEntry,
    from: number,
    to: number,
  ): ReadSteps<Compared> {
    const batch = this.#batch;
    const { id } = item;
    const wasRead = batch.touch(id).rows > 0;
    const pass = this.#passOver(id, known, wasRead);
    const before = this.#hashes.get(item);
    const hashes = from === 0 && to >= HASHED_FROM_BYTES ? new Map<number, string>() : null;
    if (hashes === null) this.#hashes.delete(item);
    else this.#hashes.set(item, hashes);
    for (let at = from - (from % known.block); at < to; at += CHUNK_BYTES) {
      yield;
      // That step may have sent rows of the earlier reading.
      if (wasRead && batch.isUnlanded(id)) yield 'land';
      at = this.#afterHole(file, pass, at, to);
      if (at >= to) break;
      const wanted = Math.min(CHUNK_BYTES, to - at);
      const bytes = this.#buffer.subarray(0, fs.readSync(file, this.#buffer, 0, wanted, at));
      if (isLikeHole(pass, at, bytes)) pass.hasNewHoles ||= at + bytes.length > known.size;
      else {
        const hash = hashes === null ? null : hashOf(bytes);
        const hasLength = bytes.length === Math.min(CHUNK_BYTES, known.size - at);
        if (!hasLength || hash !== before?.get(at)) this.#putDiffering(pass, at, bytes);
        hashes?.set(at, hash!);
      }
      if (bytes.length < wanted) return { ...pass, size: at + bytes.length };
    }
    return { ...pass, size: to };
  }

  /** Whether the file has the stored block at this offset. */
  hasBlock(file: number, id: number, known: FileEntry, at: number): boolean {
    const bytes = this.#buffer.subarray(0, fs.readSync(file, this.#buffer, 0, known.block, at));
    return this.#differing(id, known, at, bytes).next().done === true;
  }

  #passOver(id: number, known: FileEntry, wasRead: boolean): Pass {
    const rows = this.#rows;
    const unsent = wasRead ? this.#batch.unsentBlocksOf(id) : [];
    let next = 0;
    const nextRow = (block: number): number => {
      if (next < block)
        next = Math.min(
          rows.nextStagedBlock(id, block),
          unsent.find(one => one >= block) ?? Infinity,
        );
      return next;
    };
    return {
      id,
      known,
      omitsZeros: rows.mayOmitZeros(),
      nextRow,
      hasNewHoles: false,
      firstChange: Infinity,
    };
  }

  /** Skips the whole chunks in which the file has no data, and the cluster no row. */
  #afterHole(file: number, pass: Pass, at: number, to: number): number {
    if (!IS_LINUX || !pass.omitsZeros || to - at <= CHUNK_BYTES) return at;
    const { block, size } = pass.known;
    const data = Math.min(nextData(file, at), to);
    if (data < at + CHUNK_BYTES) return at;
    const end = Math.min(data, (pass.nextRow(at / block + 1) - 1) * block);
    const after = end - ((end - at) % CHUNK_BYTES);
    if (after > at && after > size) pass.hasNewHoles = true;
    return after;
  }

  /** A block of zeros that has had a row gets an empty one, by which the standbys learn of the change. */
  #putDiffering(pass: Pass, at: number, bytes: Buffer): void {
    const { id } = pass;
    for (const [number, piece] of this.#differing(id, pass.known, at, bytes)) {
      pass.firstChange = Math.min(pass.firstChange, (number - 1) * pass.known.block);
      if (!pass.omitsZeros || !isZero(piece)) this.#batch.put(id, number, Buffer.from(piece));
      else if (pass.nextRow(number) === number) this.#batch.put(id, number, NO_BYTES);
      else pass.hasNewHoles = true;
    }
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
    const stored =
      at < known.size ? this.#rows.stagedBlocks({ ...blocks, pageCount }, first) : null;
    for (let from = 0, number = first; from < bytes.length; from += block, number++) {
      const piece = bytes.subarray(from, from + block);
      if (piece.length === Math.min(block, known.size - at - from)) {
        const row = this.#batch.unsent(id, number) ?? stored!.subarray(from, from + piece.length);
        if (row.length === 0 ? isZero(piece) : piece.equals(row)) continue;
      }
      yield [number, piece];
    }
  }
}

/** Whether the chunk has only zeros, and none of its blocks has a row. */
function isLikeHole({ omitsZeros, known, nextRow }: Pass, at: number, bytes: Buffer): boolean {
  if (!omitsZeros || !isZero(bytes)) return false;
  return nextRow(at / known.block + 1) > Math.ceil((at + bytes.length) / known.block);
}

function isZero(bytes: Buffer): boolean {
  return bytes.equals(ZEROS.subarray(0, bytes.length));
}

/** GMAC is several times as fast as SHA-256. No file can be made to collide, because neither the key nor a tag leaves the process. */
function hashOf(bytes: Buffer): string {
  const cipher = createCipheriv('aes-128-gcm', HASH.key, HASH.nonce).setAAD(bytes);
  cipher.final();
  return cipher.getAuthTag().toString('latin1');
}
