// The format of snapshot files, the same on every node, so that a file can be sent as it is.
//
//   "KNSN" | body length u32 | body CRC u32 | body: version, cluster id, meta
//   blocks: length u32 (1 to 64 KiB) | CRC u32 | content
//   end:    0 u32 | CRC u32 | content bytes u64
//
// Each CRC continues the one before, so a missing, repeated or exchanged block is noticed at once,
// and nobody is given content that was not checked: neither a receiver that takes up an interrupted
// transfer, nor the state machine.

import { newerFormat } from '../../../base/newer-data.ts';
import type { SnapshotMeta } from '../../raft/types.ts';
import { ByteReader, ByteWriter, WireError } from '../../wire/bytes.ts';
import { crc32c } from '../../wire/crc32c.ts';
import { decodeSnapshotMeta, encodeSnapshotMeta } from '../../wire/entry.ts';
import { u32 } from '../log/batch.ts';
import { StorageError } from '../log-store.ts';

export const BLOCK_BYTES_MAX = 64 * 1024;
const END_BYTES = 16;
const VERSION = 1;
const MAGIC = 0x4e534e4b;
const HEADER_BYTES = 12;
const HEADER_BODY_BYTES_MAX = 256 * 1024;
const BLOCK_HEADER_BYTES = 8;

/** Begins a file; returns the CRC that the first block continues. */
export function writeSnapshotHeader(
  writer: ByteWriter,
  clusterId: number,
  meta: SnapshotMeta,
): number {
  const start = writer.reserve(HEADER_BYTES);
  writer.varint(VERSION);
  writer.varint(clusterId);
  encodeSnapshotMeta(writer, meta);
  const body = start + HEADER_BYTES;
  const crc = crc32c(writer.buffer, body, writer.length);
  writer.patchU32(start, MAGIC);
  writer.patchU32(start + 4, writer.length - body);
  writer.patchU32(start + 8, crc);
  return crc;
}

/** Makes room for the header of a block, whose content follows: 1 to BLOCK_BYTES_MAX bytes. */
export function beginSnapshotBlock(writer: ByteWriter): number {
  return writer.reserve(BLOCK_HEADER_BYTES);
}

/** The content size so far of the block that begins at `start`. */
export function blockContentBytes(writer: ByteWriter, start: number): number {
  return writer.length - start - BLOCK_HEADER_BYTES;
}

/** Completes the block that began at `start` with its size and CRC. Returns that CRC, which the next block continues. */
export function endSnapshotBlock(writer: ByteWriter, start: number, previous: number): number {
  const crc = crc32c(writer.buffer, start + BLOCK_HEADER_BYTES, writer.length, previous);
  writer.patchU32(start, blockContentBytes(writer, start));
  writer.patchU32(start + 4, crc);
  return crc;
}

export function writeSnapshotEnd(writer: ByteWriter, contentBytes: number, previous: number): void {
  const total = new ByteWriter(8);
  total.u64(contentBytes);
  writer.u32(0);
  writer.u32(crc32c(total.view(), 0, 8, previous));
  writer.raw(total.view());
}

/** The snapshot is intact, but has a newer format than this release reads. */
export class NewerSnapshot extends WireError {
  readonly #found: number;
  readonly #rest: Uint8Array;

  /** `rest` is the bytes after the version. */
  constructor(found: number, rest: Uint8Array) {
    super(`snapshot version ${found}`);
    this.#found = found;
    this.#rest = rest;
  }

  toStorageError(name: string): StorageError {
    const text = newerFormat(name, { found: this.#found, known: VERSION }, this.#rest);
    return new StorageError('UNSUPPORTED_VERSION', text);
  }
}

type Part = 'header' | 'headerBody' | 'block' | 'content' | 'end' | 'done';

/** Validates a snapshot file incrementally, from chunks of any size. Throws a WireError if it is damaged. */
export class SnapshotParser {
  readonly #clusterId: number;
  readonly #onContent: ((content: Uint8Array) => void) | null;
  #part: Part = 'header';
  /** Collects the current part when it does not lie within one piece. */
  #buffer: Uint8Array = new Uint8Array(1024);
  #held = 0;
  #needed = HEADER_BYTES;
  #meta: SnapshotMeta | null = null;
  #crc = 0;
  #expectedCrc = 0;
  #offset = 0;
  #validBytes = 0;
  #contentBytes = 0;

  constructor(clusterId: number, onContent: ((content: Uint8Array) => void) | null = null) {
    this.#clusterId = clusterId;
    this.#onContent = onContent;
  }

  /** Null until the header is complete. */
  get meta(): SnapshotMeta | null {
    return this.#meta;
  }

  /** The end offset of the last complete and intact part, from which a transfer can be resumed. */
  get validBytes(): number {
    return this.#validBytes;
  }

  get done(): boolean {
    return this.#part === 'done';
  }

  push(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length) {
      if (this.#part === 'done') throw new WireError('bytes after the end of the snapshot');
      const count = Math.min(bytes.length - at, this.#needed - this.#held);
      const whole = this.#held === 0 && count === this.#needed;
      if (!whole) this.#hold(bytes, at, count);
      at += count;
      this.#offset += count;
      if (!whole && this.#held < this.#needed) return;
      // Copy the part: the buffer is reused at once, while the consumer of the content may still hold it.
      const part = whole ? bytes.subarray(at - count, at) : this.#buffer.slice(0, this.#needed);
      this.#held = 0;
      this.#take(part);
    }
  }

  #hold(bytes: Uint8Array, at: number, count: number): void {
    if (this.#needed > this.#buffer.length) this.#buffer = new Uint8Array(this.#needed);
    this.#buffer.set(bytes.subarray(at, at + count), this.#held);
    this.#held += count;
  }

  #take(part: Uint8Array): void {
    switch (this.#part) {
      case 'header':
        return this.#takeHeader(part);
      case 'headerBody':
        return this.#takeHeaderBody(part);
      case 'block':
        return this.#takeBlock(part);
      case 'content':
        return this.#takeContent(part);
      case 'end':
        return this.#takeEnd(part);
      case 'done':
        throw new WireError('bytes after the end of the snapshot');
    }
  }

  #expect(part: Part, needed: number): void {
    this.#part = part;
    this.#needed = needed;
  }

  #takeHeader(part: Uint8Array): void {
    if (u32(part, 0) !== MAGIC) throw new WireError('not a snapshot file (wrong magic number)');
    const length = u32(part, 4);
    if (length === 0 || length > HEADER_BODY_BYTES_MAX) throw new WireError('bad header length');
    this.#expectedCrc = u32(part, 8);
    this.#expect('headerBody', length);
  }

  #takeHeaderBody(part: Uint8Array): void {
    this.#crc = crc32c(part);
    if (this.#crc !== this.#expectedCrc) throw new WireError('header checksum does not match');
    const reader = new ByteReader(part);
    const version = reader.varint();
    if (version > VERSION) throw new NewerSnapshot(version, part.subarray(-reader.remaining));
    const clusterId = reader.varint();
    // A member whose log was created without a cluster id has 0, which the transport accepts as well.
    const isForeign = clusterId !== this.#clusterId && clusterId !== 0 && this.#clusterId !== 0;
    if (isForeign) throw new WireError(`snapshot of cluster ${clusterId}`);
    this.#meta = decodeSnapshotMeta(reader);
    reader.finish();
    this.#validBytes = this.#offset;
    this.#expect('block', BLOCK_HEADER_BYTES);
  }

  #takeBlock(part: Uint8Array): void {
    const length = u32(part, 0);
    if (length > BLOCK_BYTES_MAX) throw new WireError(`block of ${length} bytes`);
    this.#expectedCrc = u32(part, 4);
    if (length === 0) this.#expect('end', END_BYTES - BLOCK_HEADER_BYTES);
    else this.#expect('content', length);
  }

  #takeContent(part: Uint8Array): void {
    this.#check(part);
    this.#contentBytes += part.length;
    this.#validBytes = this.#offset;
    this.#expect('block', BLOCK_HEADER_BYTES);
    this.#onContent?.(part);
  }

  #takeEnd(part: Uint8Array): void {
    this.#check(part);
    if (new ByteReader(part).u64() !== this.#contentBytes) throw new WireError('wrong length');
    this.#validBytes = this.#offset;
    this.#part = 'done';
  }

  #check(part: Uint8Array): void {
    this.#crc = crc32c(part, 0, part.length, this.#crc);
    if (this.#crc !== this.#expectedCrc) throw new WireError('block checksum does not match');
  }
}
