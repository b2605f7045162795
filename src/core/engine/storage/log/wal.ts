// The write-ahead log of a running node, with group commit: the next batch fills while a write is in progress, and is
// then written with one write and one sync. An append allocates neither a promise nor a timer.
//
//   append ─> filling ──> queue ──> write + sync ──> done, done, done
//             (encode)   (sealed)   (one at a time)
//
// After the first failed write or sync nothing is ever acknowledged again: the state of the disk is unknown, and a
// second sync that succeeds would prove nothing.

import type { Stopwatch } from '../../../base/stopwatch.ts';
import { assert } from '../../raft/assert.ts';
import type { Entry, HardState, LogIndex, SnapshotMeta } from '../../raft/types.ts';
import { ByteWriter } from '../../wire/bytes.ts';
import { ENTRIES_PER_RUN_MAX, ENTRY_OVERHEAD_BYTES } from '../../wire/entry.ts';
import type { Disk, Done } from '../disk.ts';
import { type Identity, type LogBatch, StorageError } from '../log-store.ts';
import { BATCH_HEADER_BYTES, batchBytes, beginBatch, sealBatch } from './batch.ts';
import { asStorageError, LogSegments, type SegmentOptions } from './log-segments.ts';
import { LogShape } from './log-shape.ts';
import {
  type Preamble,
  writeClosedRecord,
  writeCompactRecord,
  writeEntriesRecord,
  writeHardStateRecord,
  writeInstallRecord,
} from './record.ts';
import type { RecoveredLog } from './recovery.ts';
import { FIRST_HARD_STATE } from './replay.ts';

export interface WalOptions extends SegmentOptions {
  /** Entries before the newest compaction that stay readable after a restart. */
  readonly trailingEntries: number;
  /** A batch larger than this is closed and the next one begun. */
  readonly batchBytesTarget: number;
}

const ENTRY_BYTES_MAX = 64 * 1024 * 1024;
/** The driver applies backpressure much earlier. This limit only keeps a faulty driver from exhausting memory. */
const QUEUED_BYTES_MAX = 512 * 1024 * 1024;
/** Larger buffers are given back to the garbage collector after use. */
const SPARE_BYTES_MAX = 8 * 1024 * 1024;

const SETTLED = Promise.resolve();

/** A batch being filled, waiting or being written. */
interface Pending {
  readonly writer: ByteWriter;
  callbacks: Done[];
  /** The log's state once this batch is durable; set when the batch is closed. */
  after: Preamble | null;
  /** The highest entry index in the batch, after its last snapshot install if it has one. */
  maxIndex: LogIndex;
  /** The batch contains a snapshot install that discards the whole log before it. */
  dropsAll: boolean;
}

function newPending(writer: ByteWriter): Pending {
  beginBatch(writer);
  return { writer, callbacks: [], after: null, maxIndex: 0, dropsAll: false };
}

/** The write-ahead log: it collects appends into batches, and makes each batch durable with one write and one sync. */
export class Wal {
  readonly #segments: LogSegments;
  readonly #options: WalOptions;
  /** The outline of the log including all appended batches, durable or not. Null before bootstrap(). */
  #shape: LogShape | null;
  #hardState: HardState;
  /** The outline of the log with the batches written so far; a new segment begins with it. */
  #written: Preamble | null;
  #sequence: number;
  #previousCrc: number;
  #filling: Pending = newPending(new ByteWriter());
  #queue: Pending[] = [];
  #queuedBytes = 0;
  #inFlight: Pending | null = null;
  #spare: ByteWriter | null = null;
  #flushScheduled = false;
  /** A write is in flight, so its file must stay open. */
  #writing = false;
  #onIdle: (() => void) | null = null;
  #preparing: Promise<void> = Promise.resolve();
  #heldUntil: Promise<void> | null = null;
  #failure: StorageError | null = null;
  onFailure: ((error: Error) => void) | null = null;
  stopwatch: Stopwatch | null = null;
  #closing = false;

  constructor(disk: Disk, identity: Identity, options: WalOptions, recovered: RecoveredLog) {
    this.#options = options;
    const { segments, nextNumber, state, shape } = recovered;
    this.#segments = new LogSegments(disk, identity, options, segments, nextNumber, error =>
      this.#fail(error),
    );
    this.#shape = shape;
    this.#hardState = state?.hardState ?? FIRST_HARD_STATE;
    this.#written = this.#preamble();
    this.#sequence = recovered.nextSequence;
    this.#previousCrc = recovered.previousCrc;
  }

  get usedBytes(): number {
    return this.#segments.usedBytes;
  }

  /** The bytes that were appended and are not durable yet. */
  get queuedBytes(): number {
    return this.#queuedBytes + this.#filling.writer.length - BATCH_HEADER_BYTES;
  }

  /** The error after which nothing is acknowledged any more. */
  get failure(): StorageError | null {
    return this.#failure;
  }

  /** Begins a new segment after recovery; batches may be appended once this has completed. */
  async start(): Promise<void> {
    if (this.#written !== null) await this.#roll(this.#written);
  }

  /** Writes the first state of a node as one batch. */
  async bootstrap(
    hardState: HardState,
    base: SnapshotMeta,
    entries: readonly Entry[],
  ): Promise<void> {
    if (this.#shape !== null) throw new StorageError('IO', 'the log exists already');
    const shape = new LogShape(base, base.last);
    const problem = shape.problemWith(entries);
    if (problem !== null) throw new StorageError('IO', `cannot begin a log: ${problem}`);
    await this.#roll({ hardState, base, last: base.last }, writer => {
      if (entries.length > 0) writeEntriesRecord(writer, entries, 0, entries.length);
    });
    shape.append(entries);
    this.#shape = shape;
    this.#hardState = hardState;
    this.#written = this.#preamble();
    this.#segments.active!.maxIndex = shape.last.index;
  }

  append(batch: LogBatch, done: Done): void {
    const refusal = this.#refusal();
    if (refusal !== null) return this.#refuse(refusal, done);
    // The hard state goes first: should a crash cut a huge batch in two, no entry is left without
    // the term it was received in.
    if (batch.hardState !== null) {
      writeHardStateRecord(this.#filling.writer, batch.hardState);
      this.#hardState = batch.hardState;
    }
    if (batch.snapshot !== null) this.#appendInstall(batch.snapshot);
    const problem = this.#shape!.problemWith(batch.entries) ?? tooLarge(batch.entries);
    if (problem !== null)
      return this.#refuse(new StorageError('IO', `cannot append: ${problem}`), done);
    // Do not rewrite the entries that survive a snapshot install. They were acknowledged long ago, and a crash between
    // two batches of the rewrite would truncate them.
    const held = batch.snapshot === null ? 0 : this.#shape!.countHeld(batch.entries);
    this.#appendEntries(batch.entries, held);
    this.#filling.callbacks.push(done);
    this.#scheduleFlush();
  }

  /** Resolves once the compaction is durable and the obsolete segments are removed. */
  async compact(meta: SnapshotMeta, from: LogIndex): Promise<void> {
    const shape = this.#shape;
    if (shape === null) throw this.#failure ?? new StorageError('IO', 'the log is empty');
    if (meta.last.index <= shape.base.last.index) return;
    if (!shape.matches(meta.last)) {
      const { term, index } = meta.last;
      throw new StorageError('IO', `cannot compact: the log has no entry ${index} of term ${term}`);
    }
    await this.#control(writer => {
      writeCompactRecord(writer, meta);
      shape.compact(meta);
    });
    const neededFrom = this.#written!.base.last.index + 1;
    const trailingFrom = neededFrom - this.#options.trailingEntries;
    // `from` may follow a received snapshot whose installation is not durable yet.
    await this.#removeBefore(Math.min(neededFrom, Math.max(from, trailingFrom)));
  }

  /** Removes the segments that end at or before the newest durable compaction. */
  async releaseCompacted(): Promise<void> {
    if (this.#written === null || this.#closing) return;
    await this.#removeBefore(this.#written.base.last.index + 1);
  }

  async #removeBefore(keepFrom: LogIndex): Promise<void> {
    try {
      assert(
        keepFrom <= this.#written!.base.last.index + 1,
        'only durably compacted entries are removed',
      );
      await this.#segments.removeBefore(keepFrom);
    } catch (error) {
      this.#fail(asStorageError(error));
      throw error;
    }
  }

  /** Waits until all appended batches are durable, then closes the files. */
  async close(): Promise<void> {
    try {
      if (this.#shape !== null && this.#failure === null && !this.#closing) {
        const closed = this.#control(writer => writeClosedRecord(writer));
        this.#closing = true;
        await closed;
      }
    } finally {
      this.#closing = true;
      await this.#preparing;
      if (this.#writing) await new Promise<void>(resolve => (this.#onIdle = resolve));
      await this.#segments.close({ trim: this.#failure === null });
    }
  }

  /** Appends a record and resolves once it is durable. */
  #control(write: (writer: ByteWriter) => void): Promise<void> {
    const problem = this.#failure ?? (this.#closing ? closedError() : null);
    if (problem !== null) return Promise.reject(problem);
    return new Promise((resolve, reject) => {
      write(this.#filling.writer);
      this.#filling.callbacks.push(error => (error === null ? resolve() : reject(error)));
      this.#scheduleFlush();
    });
  }

  #refusal(): StorageError | null {
    if (this.#failure !== null) return this.#failure;
    if (this.#closing) return closedError();
    if (this.#shape === null) return new StorageError('IO', 'append() before bootstrap()');
    if (this.queuedBytes <= QUEUED_BYTES_MAX) return null;
    return new StorageError(
      'IO',
      `${this.queuedBytes} bytes are waiting to be written, which exceeds the limit`,
    );
  }

  /** A rejected append fails the whole log, which would otherwise lack entries that the core believes it has. */
  #refuse(error: StorageError, done: Done): void {
    this.#filling.callbacks.push(done);
    this.#fail(error);
  }

  #appendInstall(meta: SnapshotMeta): void {
    const shape = this.#shape!;
    if (meta.last.index <= shape.base.last.index) return;
    // IS6, IS7: keep the later entries if the log has the snapshot's last entry, else drop all.
    const keepSuffix = shape.matches(meta.last);
    writeInstallRecord(this.#filling.writer, meta, keepSuffix);
    shape.install(meta, keepSuffix);
    if (keepSuffix) return;
    this.#filling.dropsAll = true;
    this.#filling.maxIndex = 0;
  }

  #appendEntries(entries: readonly Entry[], from: number): void {
    const shape = this.#shape!;
    while (from < entries.length) {
      const { writer } = this.#filling;
      let to = endOfRun(entries, from, this.#options.batchBytesTarget - writer.length);
      if (to === from && writer.length > BATCH_HEADER_BYTES) {
        this.#closeFilling();
        continue;
      }
      // An entry larger than the target has a batch of its own.
      to = Math.max(to, from + 1);
      writeEntriesRecord(this.#filling.writer, entries, from, to);
      shape.append(entries, from, to);
      this.#filling.maxIndex = Math.max(this.#filling.maxIndex, shape.last.index);
      from = to;
    }
  }

  #closeFilling(): void {
    const pending = this.#filling;
    pending.after = this.#preamble();
    this.#queue.push(pending);
    this.#queuedBytes += pending.writer.length;
    this.#filling = newPending(this.#spare ?? new ByteWriter());
    this.#spare = null;
  }

  #preamble(): Preamble | null {
    if (this.#shape === null) return null;
    return { hardState: this.#hardState, base: this.#shape.base, last: this.#shape.last };
  }

  /** Schedules the write in a microtask, so that all appends of the running code share it. */
  #scheduleFlush(): void {
    if (this.#flushScheduled || this.#inFlight !== null) return;
    this.#flushScheduled = true;
    void SETTLED.then(this.#flushIfScheduled);
  }

  readonly #flushIfScheduled = (): void => {
    if (this.#flushScheduled) this.flush();
  };

  /** Starts writing the next batch. Does nothing if a write is in flight, whose completion starts the next one. */
  flush(): void {
    this.#flushScheduled = false;
    if (this.#inFlight !== null || this.#failure !== null) return;
    if (this.#queue.length === 0) {
      if (this.#filling.callbacks.length === 0) return;
      this.#closeFilling();
    }
    const pending = this.#queue.shift()!;
    this.#inFlight = pending;
    if (this.#heldUntil === null && this.#fits(pending)) this.#write(pending);
    else this.#preparing = this.#prepareAndWrite(pending);
  }

  /** Delays the next write until `ready` has resolved. A rejection fails that write. */
  holdUntil(ready: Promise<void>): void {
    this.#heldUntil = ready;
  }

  #fits({ writer }: Pending): boolean {
    const total = batchBytes(writer.length - BATCH_HEADER_BYTES, this.#options.alignBytes);
    return this.#segments.fits(total);
  }

  async #prepareAndWrite(pending: Pending): Promise<void> {
    const ready = this.#heldUntil;
    this.#heldUntil = null;
    try {
      if (ready !== null) await ready;
      if (!this.#fits(pending)) await this.#roll(this.#written!);
    } catch (error) {
      return this.#fail(asStorageError(error));
    }
    if (this.#failure === null) this.#write(pending);
  }

  async #roll(preamble: Preamble, addRecords?: (writer: ByteWriter) => void): Promise<void> {
    const chain = { sequence: this.#sequence, previousCrc: this.#previousCrc };
    const next = await this.#segments.roll(preamble, chain, addRecords);
    this.#sequence = next.sequence;
    this.#previousCrc = next.previousCrc;
  }

  #write(pending: Pending): void {
    assert(!this.#writing, 'one write is in flight at a time');
    assert(this.#failure === null, 'nothing is written after a failure');
    const active = this.#segments.active!;
    const { writer } = pending;
    // Sealing adds padding; the queue counted the bytes before it.
    this.#queuedBytes -= writer.length;
    const link = {
      sequence: this.#sequence,
      segmentCrc: active.headerCrc,
      previousCrc: this.#previousCrc,
    };
    this.#previousCrc = sealBatch(writer, link, this.#options.alignBytes);
    this.#sequence += 1;
    this.#writing = true;
    this.stopwatch?.start();
    active.file.writeAndSync(active.usedBytes, writer.view(), this.#onWritten);
  }

  readonly #onWritten = (error: Error | null): void => {
    this.stopwatch?.stop();
    this.#writing = false;
    this.#onIdle?.();
    if (error !== null) return this.#fail(asStorageError(error));
    if (this.#failure !== null) return;
    const pending = this.#inFlight!;
    this.#inFlight = null;
    const active = this.#segments.active!;
    this.#segments.advance(pending.writer.length);
    if (pending.dropsAll) this.#segments.obsoleteAll();
    active.maxIndex = Math.max(active.maxIndex, pending.maxIndex);
    this.#written = pending.after;
    if (pending.writer.capacity <= SPARE_BYTES_MAX) this.#spare = pending.writer;
    // Start the next write before calling this batch's callbacks, to keep the disk busy.
    this.flush();
    const { callbacks } = pending;
    for (let i = 0; i < callbacks.length; i++) callbacks[i]!(null);
  };

  #fail(error: StorageError): void {
    this.#failure ??= error;
    const waiting = [this.#inFlight, ...this.#queue, this.#filling];
    this.#inFlight = null;
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#filling = newPending(new ByteWriter());
    const failure = this.#failure;
    const onFailure = this.onFailure;
    this.onFailure = null;
    // Call back asynchronously: a caller of append() may not expect its callback before the call returns.
    void Promise.resolve().then(() => {
      for (const pending of waiting) {
        if (pending !== null) for (const done of pending.callbacks) done(failure);
      }
      onFailure?.(failure);
    });
  }
}

/** The end index of the entries that fit into `room` bytes; `from` if none fits. */
function endOfRun(entries: readonly Entry[], from: number, room: number): number {
  const end = Math.min(entries.length, from + ENTRIES_PER_RUN_MAX);
  let to = from;
  for (; to < end; to++) {
    room -= entries[to]!.data.length + ENTRY_OVERHEAD_BYTES;
    if (room < 0) break;
  }
  return to;
}

function tooLarge(entries: readonly Entry[]): string | null {
  for (let i = 0; i < entries.length; i++) {
    const { data, index } = entries[i]!;
    if (data.length > ENTRY_BYTES_MAX) return `entry ${index} has ${data.length} bytes`;
  }
  return null;
}

function closedError(): StorageError {
  return new StorageError('IO', 'the log is closed');
}
