// Sends snapshot files to followers, in the chunks that the core requests. One chunk is read at a time, and followers
// take turns.

import type { Clock } from '../../../base/clock.ts';
import type { KontikiError } from '../../../base/errors.ts';
import type { Input, SnapshotRead } from '../../raft/io.ts';
import type { LogIndex, NodeId, SnapshotMeta } from '../../raft/types.ts';
import type { LogStore, SnapshotReader } from '../../storage/log-store.ts';
import type { Applier } from '../apply/applier.ts';
import { storageError } from '../errors.ts';
import type { SnapshotMaker } from './maker.ts';

export interface SenderHost {
  step(input: Input): void;
  fail(error: KontikiError): void;
}

interface OpenReader {
  readonly reader: SnapshotReader;
  usedAt: number;
}

/** A file is closed when no follower has requested a chunk of it for this long. */
const READER_IDLE_MS = 30_000;

/** Reads the snapshot chunks that the core requests for its followers. */
export class SnapshotSender {
  readonly #store: LogStore;
  readonly #clock: Clock;
  readonly #chunkBytes: number;
  readonly #applier: Applier;
  readonly #maker: SnapshotMaker;
  readonly #host: SenderHost;
  /** The newest request of each follower. */
  readonly #requests = new Map<NodeId, SnapshotRead>();
  readonly #readers = new Map<LogIndex, OpenReader>();
  #serving = false;
  #stopped = false;

  constructor(
    parts: {
      readonly store: LogStore;
      readonly clock: Clock;
      readonly chunkBytes: number;
      readonly applier: Applier;
      readonly maker: SnapshotMaker;
    },
    host: SenderHost,
  ) {
    this.#store = parts.store;
    this.#clock = parts.clock;
    this.#chunkBytes = parts.chunkBytes;
    this.#applier = parts.applier;
    this.#maker = parts.maker;
    this.#host = host;
  }

  get isSending(): boolean {
    return this.#serving || this.#readers.size > 0;
  }

  read(request: SnapshotRead): void {
    if (request.afresh) this.#maker.markDamaged(request.meta?.last.index ?? 0);
    this.#requests.set(request.to, request);
    if (this.#serving) return;
    this.#serving = true;
    this.#serveAll().catch(error => this.#failed(error));
  }

  sweep(now: number): void {
    for (const [index, open] of this.#readers) {
      if (now - open.usedAt < READER_IDLE_MS) continue;
      this.#close(index).catch(error => this.#failed(error));
    }
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#requests.clear();
    const readers = [...this.#readers.values()];
    this.#readers.clear();
    for (const { reader } of readers) await reader.close().catch(() => {});
  }

  async #serveAll(): Promise<void> {
    for (const [to, request] of this.#requests) {
      this.#requests.delete(to);
      // The core repeats a request that gets no answer.
      if (!this.#stopped && !this.#applier.restoring) await this.#serve(request);
      // A request that came meanwhile is a repeat after a timeout. Answering it would restart the transfer.
      this.#requests.delete(to);
    }
    this.#serving = false;
  }

  async #serve(request: SnapshotRead): Promise<void> {
    const open = (await this.#continued(request)) ?? (await this.#newest());
    if (open === null || this.#stopped) return; // the core asks again
    const { reader } = open;
    const { meta, size } = reader;
    open.usedAt = this.#clock.now();
    const continues = request.meta?.last.index === meta.last.index && request.offset <= size;
    const offset = continues ? request.offset : 0;
    const data = await reader.read(offset, this.#chunkBytes);
    if (this.#stopped) return;
    const done = offset + data.length >= size;
    this.#host.step({ kind: 'snapshotChunk', to: request.to, meta, offset, data, done });
  }

  async #continued({ meta }: SnapshotRead): Promise<OpenReader | null> {
    const isDamaged = meta?.last.index === this.#maker.damagedIndex;
    return meta === null || isDamaged ? null : this.#open(meta);
  }

  async #newest(): Promise<OpenReader | null> {
    const newest = this.#store.newestSnapshot;
    if (newest !== null && this.#maker.isUseful(newest)) {
      const open = await this.#open(newest);
      if (open !== null) return open;
    }
    // An open file occupies disk space even after it is deleted.
    await this.#close(this.#maker.damagedIndex);
    const meta = await this.#maker.makeForFollower();
    return meta === null || this.#stopped ? null : this.#open(meta);
  }

  async #open(meta: SnapshotMeta): Promise<OpenReader | null> {
    const known = this.#readers.get(meta.last.index);
    if (known !== undefined) return known;
    const reader = await this.#store.openSnapshot(meta);
    if (reader === null) return null;
    const open = { reader, usedAt: this.#clock.now() };
    this.#readers.set(meta.last.index, open);
    return open;
  }

  async #close(index: LogIndex): Promise<void> {
    const open = this.#readers.get(index);
    this.#readers.delete(index);
    await open?.reader.close();
  }

  #failed(error: unknown): void {
    if (!this.#stopped) this.#host.fail(storageError(error));
  }
}
