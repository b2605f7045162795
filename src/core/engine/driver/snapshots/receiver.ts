// Writes a peer's snapshot into its file, chunk by chunk in order, and reports each to the core.

import type { Clock } from '../../../base/clock.ts';
import type { KontikiError } from '../../../base/errors.ts';
import type { Input, SnapshotWrite } from '../../raft/io.ts';
import type { SnapshotMeta } from '../../raft/types.ts';
import {
  isFull,
  type LogStore,
  type SnapshotWriter,
  StorageError,
} from '../../storage/log-store.ts';
import type { DriverEvents } from '../driver-types.ts';
import { storageError } from '../errors.ts';
import { SnapshotBackoff } from './backoff.ts';

export interface ReceiverHost {
  step(input: Input): void;
  fail(error: KontikiError): void;
}

interface Current {
  readonly from: number;
  readonly lastIndex: number;
  readonly writer: SnapshotWriter;
  usedAt: number;
}

type Written = Pick<Extract<Input, { kind: 'snapshotWritten' }>, 'next' | 'done' | 'ok'>;

/** A sender that is silent for this long has given up; its partial file is deleted. */
const IDLE_MS = 60_000;

/** Writes the chunks of a peer's snapshot into a file, and reports each to the core. */
export class SnapshotReceiver {
  readonly #store: LogStore;
  readonly #clock: Clock;
  readonly #events: DriverEvents;
  readonly #host: ReceiverHost;
  readonly #backoff: SnapshotBackoff;
  /** The core has one chunk in flight per transfer, so this stays short. */
  #queue: SnapshotWrite[] = [];
  #current: Current | null = null;
  #working = false;
  #stopped = false;

  constructor(store: LogStore, clock: Clock, events: DriverEvents, host: ReceiverHost) {
    this.#store = store;
    this.#clock = clock;
    this.#events = events;
    this.#host = host;
    this.#backoff = new SnapshotBackoff(clock, events);
  }

  get isReceiving(): boolean {
    return this.#working || this.#current !== null;
  }

  write(write: SnapshotWrite): void {
    this.#queue.push(write);
    if (!this.#working && !this.#stopped) this.#work(null);
  }

  sweep(now: number): void {
    const current = this.#current;
    if (current === null || this.#working || now - current.usedAt < IDLE_MS) return;
    this.#current = null;
    // The next file may have the same name: its chunks wait until this one is gone.
    this.#work(current.writer);
  }

  /** Keeps the partial file: the same sender's next attempt may resume it. */
  stop(): void {
    this.#stopped = true;
    this.#queue = [];
  }

  #work(left: SnapshotWriter | null): void {
    this.#working = true;
    this.#drain(left).catch(error => {
      if (!this.#stopped) this.#host.fail(storageError(error));
    });
  }

  async #drain(left: SnapshotWriter | null): Promise<void> {
    await left?.abort();
    for (let write = this.#queue.shift(); write !== undefined; write = this.#queue.shift()) {
      // The leader repeats a chunk that gets no answer.
      if (this.#backoff.isActive) continue;
      const written = await this.#writeChunk(write).catch(error => this.#giveUp(write, error));
      if (this.#stopped) return;
      const { from, meta } = write;
      this.#host.step({ kind: 'snapshotWritten', from, meta, ...written });
    }
    this.#working = false;
  }

  async #writeChunk(write: SnapshotWrite): Promise<Written> {
    const { offset, data, done } = write;
    const writer = await this.#writerFor(write);
    // The file does not end where this chunk begins, as after a long break. The leader resumes at its end.
    if (writer.offset !== offset) return { next: writer.offset, done: false, ok: true };
    await writer.write(data);
    if (done) {
      await writer.finish();
      this.#current = null;
      this.#backoff.reset();
      this.#events.log?.('info', `received ${nameOf(write.meta)} (${offset + data.length} bytes)`);
    }
    return { next: offset + data.length, done, ok: true };
  }

  /** Damaged bytes are reported to the sender, and a full disk starts a pause. Any other error stops the node. */
  async #giveUp({ meta }: SnapshotWrite, error: unknown): Promise<Written> {
    const isDamaged = error instanceof StorageError && error.code === 'CORRUPT';
    if (!isDamaged && !isFull(error)) throw error;
    const current = this.#current;
    this.#current = null;
    await current?.writer.abort();
    if (!isDamaged) this.#backoff.diskFull(nameOf(meta));
    return { next: 0, done: false, ok: !isDamaged };
  }

  async #writerFor({ from, meta, offset }: SnapshotWrite): Promise<SnapshotWriter> {
    const lastIndex = meta.last.index;
    const current = this.#current;
    if (current !== null) {
      const same = current.from === from && current.lastIndex === lastIndex;
      if (same && (offset > 0 || current.writer.offset === 0)) {
        current.usedAt = this.#clock.now();
        return current.writer;
      }
      this.#current = null;
      await current.writer.abort();
    }
    let writer = await this.#store.receiveSnapshot(from, meta);
    if (offset === 0 && writer.offset > 0) {
      await writer.abort();
      writer = await this.#store.receiveSnapshot(from, meta);
    }
    this.#current = { from, lastIndex, writer, usedAt: this.#clock.now() };
    this.#events.log?.('info', `receiving ${nameOf(meta)}`);
    return writer;
  }
}

function nameOf({ last }: SnapshotMeta): string {
  return `the leader's snapshot at index ${last.index}`;
}
