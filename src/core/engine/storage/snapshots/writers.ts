// Snapshot file writers, for the local state machine's content and for a peer's raw bytes. Both write under a temporary
// name and sync periodically, so that the log's syncs never wait behind gigabytes of dirty pages.

import { BackgroundStep } from '../../../base/background-step.ts';
import type { SnapshotMeta } from '../../raft/types.ts';
import { ByteWriter, WireError } from '../../wire/bytes.ts';
import type { DiskFile } from '../disk.ts';
import { type SnapshotWriter, StorageError } from '../log-store.ts';
import {
  BLOCK_BYTES_MAX,
  beginSnapshotBlock,
  blockContentBytes,
  endSnapshotBlock,
  NewerSnapshot,
  type SnapshotParser,
  writeSnapshotEnd,
  writeSnapshotHeader,
} from './format.ts';

const SYNC_EVERY_BYTES = 8 * 1024 * 1024;
/** A large snapshot is written in portions of this size: each write waits for a turn of a busy event loop. */
const WRITE_BYTES = 1024 * 1024;
const CHECK_SPACE_EVERY_BYTES = 1024 * 1024;

/** The temporary file that a snapshot is written to, and the operations that finish or remove it. */
export interface SnapshotTarget {
  readonly describe: string;
  /** The disk's free space, as in Disk.spareBytes(). */
  spareBytes(): Promise<number>;
  /** Gives the file, which is durable, its final name. */
  finish(): Promise<void>;
  remove(): Promise<void>;
}

class SyncedFile {
  readonly #file: DiskFile;
  readonly #target: SnapshotTarget;
  readonly #syncs = new BackgroundStep();
  #offset: number;
  #unsynced = 0;
  /** The bytes written since the last check of the disk's free space. */
  #sinceSpaceCheck = CHECK_SPACE_EVERY_BYTES;
  #closed = false;

  constructor(file: DiskFile, offset: number, target: SnapshotTarget) {
    this.#file = file;
    this.#offset = offset;
    this.#target = target;
  }

  get offset(): number {
    return this.#offset;
  }

  async append(bytes: Uint8Array): Promise<void> {
    if (this.#closed) throw new StorageError('IO', 'the snapshot file is closed');
    if (this.#sinceSpaceCheck >= CHECK_SPACE_EVERY_BYTES) await this.#checkRoom(bytes.length);
    this.#sinceSpaceCheck += bytes.length;
    await this.#file.write(this.#offset, bytes);
    this.#offset += bytes.length;
    this.#unsynced += bytes.length;
    if (this.#unsynced < SYNC_EVERY_BYTES) return;
    this.#unsynced = 0;
    await this.#syncs.start(() => this.#file.sync());
  }

  /** Throws FULL if the write would use the space that is reserved for the log. */
  async #checkRoom(bytes: number): Promise<void> {
    this.#sinceSpaceCheck = 0;
    if ((await this.#target.spareBytes()) >= bytes) return;
    const path = this.#target.describe;
    throw new StorageError('FULL', `${path}: the space left is reserved for the log`, { path });
  }

  async sync(): Promise<void> {
    await this.#syncs.finished();
    await this.#file.sync();
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    // A file that is closed without sync() is removed, or rewritten when its transfer resumes.
    await this.#syncs.finished().catch(() => {});
    await this.#file.close();
  }
}

/** Takes the state machine's content in pieces of any size and cuts it into checked blocks. */
export class OwnSnapshotWriter implements SnapshotWriter {
  readonly #file: SyncedFile;
  readonly #target: SnapshotTarget;
  /** The output buffer. It grows on demand, because many states are smaller than a block. */
  readonly #out = new ByteWriter();
  /** The offset of the current block in the buffer; null if no block is open. */
  #block: number | null = null;
  #contentBytes = 0;
  #crc: number;

  constructor(file: DiskFile, target: SnapshotTarget, clusterId: number, meta: SnapshotMeta) {
    this.#file = new SyncedFile(file, 0, target);
    this.#target = target;
    this.#crc = writeSnapshotHeader(this.#out, clusterId, meta);
  }

  /** The number of content bytes written, not counting headers. */
  get offset(): number {
    return this.#contentBytes;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      this.#block ??= beginSnapshotBlock(this.#out);
      const room = BLOCK_BYTES_MAX - blockContentBytes(this.#out, this.#block);
      const count = Math.min(bytes.length - at, room);
      this.#out.raw(bytes.subarray(at, at + count));
      this.#contentBytes += count;
      at += count;
      if (count === room) await this.#flushBlock(this.#block);
    }
  }

  async finish(): Promise<void> {
    if (this.#block !== null) await this.#flushBlock(this.#block);
    writeSnapshotEnd(this.#out, this.#contentBytes, this.#crc);
    await this.#file.append(this.#out.view());
    await this.#file.sync();
    await this.#file.close();
    await this.#target.finish();
  }

  async abort(): Promise<void> {
    await this.#file.close();
    await this.#target.remove();
  }

  async #flushBlock(start: number): Promise<void> {
    this.#crc = endSnapshotBlock(this.#out, start, this.#crc);
    this.#block = null;
    if (this.#contentBytes > WRITE_BYTES && this.#out.length < WRITE_BYTES) return;
    await this.#file.append(this.#out.view());
    this.#out.reset();
  }
}

interface ReceivedFile {
  readonly file: DiskFile;
  /** A parser that has already been fed the file's first `offset` bytes. */
  readonly parser: SnapshotParser;
  readonly meta: SnapshotMeta;
  readonly offset: number;
  readonly target: SnapshotTarget;
}

/** Writes a peer's snapshot file from raw bytes, and throws as soon as they fail validation. */
export class ReceivedSnapshotWriter implements SnapshotWriter {
  readonly #file: SyncedFile;
  readonly #parser: SnapshotParser;
  readonly #meta: SnapshotMeta;
  readonly #target: SnapshotTarget;

  constructor({ file, parser, meta, offset, target }: ReceivedFile) {
    this.#file = new SyncedFile(file, offset, target);
    this.#parser = parser;
    this.#meta = meta;
    this.#target = target;
  }

  get offset(): number {
    return this.#file.offset;
  }

  async write(bytes: Uint8Array): Promise<void> {
    try {
      this.#parser.push(bytes);
      this.#checkMeta();
    } catch (error) {
      if (error instanceof NewerSnapshot)
        throw error.toStorageError(`${this.#target.describe}, received from a peer,`);
      if (error instanceof WireError) throw this.#damaged(error.message);
      throw error;
    }
    await this.#file.append(bytes);
  }

  async finish(): Promise<void> {
    if (!this.#parser.done) throw this.#damaged('it is not complete');
    await this.#file.sync();
    await this.#file.close();
    await this.#target.finish();
  }

  async abort(): Promise<void> {
    await this.#file.close();
    await this.#target.remove();
  }

  /** Closes the partial file and keeps it, so that the transfer can be resumed. */
  close(): Promise<void> {
    return this.#file.close();
  }

  #checkMeta(): void {
    const found = this.#parser.meta?.last;
    const { last } = this.#meta;
    if (found === undefined) return;
    if (found.index === last.index && found.term === last.term) return;
    throw new WireError(`it is the snapshot at ${found.index}, not at ${last.index}`);
  }

  #damaged(what: string): StorageError {
    const message = `${this.#target.describe}, received from a peer, is damaged: ${what}`;
    return new StorageError('CORRUPT', message);
  }
}
