// The segment files of a running log: the active one, the preallocated next one, and the complete ones until compaction
// removes them.
//
// Startup has to wait for a segment, so the first one of a process is small. Each following one is four times as large,
// up to the full size, and is preallocated in the background while the middle half of the previous one is written. An
// idle node therefore never writes a large segment.

import type { LogIndex } from '../../raft/types.ts';
import { ByteWriter } from '../../wire/bytes.ts';
import { type Disk, type DiskFile, writeAndSync } from '../disk.ts';
import { type Identity, StorageError } from '../log-store.ts';
import { type BatchLink, beginBatch, sealBatch } from './batch.ts';
import { Preallocation } from './preallocation.ts';
import { type Preamble, writePreambleRecord } from './record.ts';
import type { SegmentSummary } from './recovery.ts';
import { encodeSegmentHeader, LOG_DIR, segmentPath } from './segment.ts';

const FIRST_BYTES_MAX = 1024 * 1024;
const GROWTH = 4;
/** The next segment is preallocated while the used fraction of the active one grows from the first to the second. */
const PREPARE_AT = 1 / 4;
const PREPARED_AT = 3 / 4;
/** From this mean batch size on, writing zeros in advance costs more than a metadata update with each batch. */
const LARGE_BATCH_BYTES = 64 * 1024;
/** The moving average of the batch size covers about this many batches. */
const MEAN_BATCHES = 8;

interface ActiveSegment {
  readonly number: number;
  readonly file: DiskFile;
  /** The preallocated size. Only a single batch that is larger than the whole segment extends the file. */
  readonly capacityBytes: number;
  readonly headerCrc: number;
  /** The offset of the first batch after the preamble. */
  readonly startBytes: number;
  usedBytes: number;
  maxIndex: LogIndex;
}

interface PreparedSegment {
  readonly number: number;
  readonly file: DiskFile;
  readonly capacityBytes: number;
}

interface Chain {
  readonly sequence: number;
  readonly previousCrc: number;
}

export interface SegmentOptions {
  /** The full size of a segment. */
  readonly segmentBytes: number;
  readonly alignBytes: number;
}

/** Creates, tracks and removes the segment files of a running log. */
export class LogSegments {
  readonly #disk: Disk;
  readonly #identity: Identity;
  readonly #options: SegmentOptions;
  readonly #onBackgroundError: (error: StorageError) => void;
  #complete: SegmentSummary[];
  /** Chains all removals, so that they run one at a time. */
  #removal: Promise<void> = Promise.resolve();
  #nextNumber: number;
  #meanBatchBytes = 0;
  #active: ActiveSegment | null = null;
  /** The next segment: null until preallocation starts, and resolves to null if the disk was full. */
  #prepared: Promise<PreparedSegment | null> | null = null;
  #preallocation: Preallocation | null = null;
  /** The error that preallocation failed with, unless it was a full disk. */
  #failure: StorageError | null = null;

  constructor(
    disk: Disk,
    identity: Identity,
    options: SegmentOptions,
    complete: readonly SegmentSummary[],
    nextNumber: number,
    onBackgroundError: (error: StorageError) => void,
  ) {
    this.#onBackgroundError = onBackgroundError;
    this.#disk = disk;
    this.#identity = identity;
    this.#options = options;
    this.#complete = [...complete];
    this.#nextNumber = nextNumber;
  }

  get active(): ActiveSegment | null {
    return this.#active;
  }

  /** The bytes in use, not counting preallocated space. */
  get usedBytes(): number {
    let bytes = this.#active?.usedBytes ?? 0;
    for (const segment of this.#complete) bytes += segment.usedBytes;
    return bytes;
  }

  /** A batch goes into the active segment if it fits, or if that has no batch yet. */
  fits(batchBytes: number): boolean {
    const active = this.#active;
    if (active === null) return false;
    if (active.usedBytes === active.startBytes) return true;
    return active.usedBytes + batchBytes <= active.capacityBytes;
  }

  /** A batch was written to the active segment. */
  advance(batchBytes: number): void {
    const active = this.#active!;
    active.usedBytes += batchBytes;
    this.#meanBatchBytes += (batchBytes - this.#meanBatchBytes) / MEAN_BATCHES;
    const used = active.usedBytes / active.capacityBytes;
    if (used < PREPARE_AT) return;
    this.#prepared ??= this.#prepare();
    this.#preallocation!.allow((used - PREPARE_AT) / (PREPARED_AT - PREPARE_AT));
  }

  /** Switches to the next segment. Its first batch holds the preamble, and any records from `addRecords`. */
  async roll(
    preamble: Preamble,
    chain: Chain,
    addRecords?: (writer: ByteWriter) => void,
  ): Promise<Chain> {
    const { number, file, capacityBytes } = await this.#takeNext();
    const { alignBytes } = this.#options;
    const { block, crc } = encodeSegmentHeader({
      alignBytes,
      identity: this.#identity,
      number,
      firstSequence: chain.sequence,
      previousCrc: chain.previousCrc,
    });
    const writer = new ByteWriter();
    beginBatch(writer);
    writePreambleRecord(writer, preamble);
    addRecords?.(writer);
    const link: BatchLink = { ...chain, segmentCrc: crc };
    const previousCrc = sealBatch(writer, link, alignBytes);
    const bytes = new Uint8Array(block.length + writer.length);
    bytes.set(block);
    bytes.set(writer.view(), block.length);
    await writeAndSync(file, 0, bytes);
    const old = this.#active;
    const startBytes = bytes.length;
    const position = { startBytes, usedBytes: 0, maxIndex: 0 };
    this.#active = { number, file, capacityBytes, headerCrc: crc, ...position };
    if (old !== null) {
      const { number: oldNumber, usedBytes: oldBytes, maxIndex } = old;
      this.#complete.push({ number: oldNumber, usedBytes: oldBytes, maxIndex });
      await old.file.close();
    }
    this.advance(startBytes);
    return { sequence: chain.sequence + 1, previousCrc };
  }

  /** A snapshot replaced the whole log: nothing written before is needed any more. */
  obsoleteAll(): void {
    this.#complete = this.#complete.map(one => ({ ...one, maxIndex: 0 }));
    if (this.#active !== null) this.#active.maxIndex = 0;
  }

  /**
   * Removes the oldest segments as long as all their entries lie before `keepFrom`. Each removal is
   * durable before the next, so a crash never leaves a hole between segments.
   */
  removeBefore(keepFrom: LogIndex): Promise<void> {
    const removal = this.#removal.then(() => this.#remove(keepFrom));
    this.#removal = removal.catch(() => {});
    return removal;
  }

  async #remove(keepFrom: LogIndex): Promise<void> {
    while (this.#complete.length > 0 && this.#complete[0]!.maxIndex < keepFrom) {
      const { number } = this.#complete[0]!;
      this.#complete.shift();
      await this.#disk.remove(segmentPath(number));
      await this.#disk.syncDir(LOG_DIR);
    }
  }

  /** Closes the files. `trim` releases the preallocated space, which the next start would otherwise have to read. */
  async close({ trim }: { readonly trim: boolean }): Promise<void> {
    await this.#removal;
    const active = this.#active;
    this.#preallocation?.cancel();
    const prepared = await this.#prepared;
    this.#active = null;
    this.#prepared = null;
    if (trim) await this.#trim(active, prepared);
    await prepared?.file.close();
    await active?.file.close();
  }

  async #trim(active: ActiveSegment | null, prepared: PreparedSegment | null): Promise<void> {
    try {
      await active?.file.truncate(active.usedBytes);
      if (prepared !== null) await this.#disk.remove(segmentPath(prepared.number));
    } catch {
      // Without the trim the log is complete and durable too: it only ends in zeros.
    }
  }

  #prepare(): Promise<PreparedSegment | null> {
    this.#preallocation = new Preallocation(this.#nextBytes());
    return this.#create(this.#preallocation).catch(error => {
      // A full disk stops the log only when the space is needed: there may be room by then.
      const failure = asStorageError(error);
      if (failure.code !== 'FULL') this.#giveUp(failure);
      return null;
    });
  }

  #giveUp(failure: StorageError): void {
    this.#failure = failure;
    this.#onBackgroundError(failure);
  }

  async #takeNext(): Promise<PreparedSegment> {
    if (this.#prepared === null) return this.#createNow(this.#nextBytes());
    this.#preallocation!.allow(1);
    const prepared = await this.#prepared;
    this.#prepared = null;
    // Create no segment after a failure: the failed file may still be in the middle of its removal, and would be
    // mistaken for a preallocated one.
    if (this.#failure !== null) throw this.#failure;
    // The disk had no room for a large segment. A small one keeps the node running a little longer.
    return prepared ?? this.#createNow(this.#firstBytes());
  }

  #firstBytes(): number {
    return Math.min(FIRST_BYTES_MAX, this.#options.segmentBytes);
  }

  #nextBytes(): number {
    if (this.#active === null) return this.#firstBytes();
    return Math.min(GROWTH * this.#active.capacityBytes, this.#options.segmentBytes);
  }

  #createNow(capacityBytes: number): Promise<PreparedSegment> {
    return this.#create(new Preallocation(capacityBytes).allow(1));
  }

  async #create(preallocation: Preallocation): Promise<PreparedSegment> {
    const { capacityBytes } = preallocation;
    const number = this.#nextNumber;
    const path = segmentPath(number);
    const file = await this.#disk.open(path, 'ifMissing');
    try {
      await file.truncate(0);
      await preallocation.fill(file, this.#meanBatchBytes >= LARGE_BATCH_BYTES);
      await file.sync();
      await this.#disk.syncDir(LOG_DIR);
    } catch (error) {
      const failure = asStorageError(error);
      const cleanup = file.close().then(() => this.#disk.remove(path));
      // Only after a full disk does the log continue, in a smaller file with this number. Any other failure is reported
      // without waiting for the cleanup, during which batches would still be acknowledged.
      if (failure.code === 'FULL') await cleanup.catch(() => {});
      else cleanup.catch(() => {});
      throw lackingRoom(failure, capacityBytes);
    }
    this.#nextNumber = number + 1;
    return { number, file, capacityBytes };
  }
}

function lackingRoom(error: StorageError, bytes: number): StorageError {
  if (error.code !== 'FULL') return error;
  const what = `no room for the next ${Math.ceil(bytes / 1024)} KiB of the log`;
  return new StorageError('FULL', `${what}: ${error.message}`, { cause: error });
}

/** Wraps any error in a StorageError. A Disk should throw only those, so this is a safeguard. */
export function asStorageError(error: unknown): StorageError {
  if (error instanceof StorageError) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new StorageError('IO', message, { cause: error });
}
