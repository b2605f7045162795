// The disk's part of the contract (raft/io.ts): a Ready's state is durable before any message that depends on it leaves
// the node. Readys overlap, and finish in order.

import { assert } from '../raft/assert.ts';
import type { Ready } from '../raft/io.ts';
import type { Message } from '../raft/messages.ts';
import type { LogStore } from '../storage/log-store.ts';

interface Pending {
  readonly number: number;
  readonly afterPersist: readonly Message[];
  readonly startedAt: number;
  readonly tick: number;
  readonly wrote: boolean;
  durable: boolean;
}

export interface PersisterHost {
  /** This Ready and all before it are durable, so its messages may be sent. If `wrote`, notify the core. */
  persisted(ready: number, afterPersist: readonly Message[], wrote: boolean): void;
  /** A write failed: the state of the disk is unknown, so the node must stop. */
  persistFailed(error: Error): void;
}

/** Writes each Ready to storage, and releases the messages that depend on it once it is durable. */
export class Persister {
  readonly #store: LogStore;
  readonly #host: PersisterHost;
  /** Readys in the order of their numbers; the first one is always still to be made durable. */
  #pending: Pending[] = [];
  #head = 0;
  #persistedReady = 0;
  #stopped = false;
  #drained: Promise<void> | null = null;
  #onDrained: () => void = () => {};

  constructor(store: LogStore, host: PersisterHost) {
    this.#store = store;
    this.#host = host;
    const failed = (error: Error) => this.#failed(error);
    store.onFailure = failed;
  }

  get inFlight(): number {
    return this.#pending.length - this.#head;
  }

  /** All Readys up to this number are durable. */
  get persistedReady(): number {
    return this.#persistedReady;
  }

  /** How long the oldest write has been in flight; 0 when there is none. */
  oldestMs(now: number): number {
    const oldest = this.#pending[this.#head];
    return oldest === undefined ? 0 : now - oldest.startedAt;
  }

  /** As oldestMs(), in ticks. They leave out the time in which a blocked event loop could not take the disk's answer. */
  oldestTicks(tick: number): number {
    return tick - (this.#pending[this.#head]?.tick ?? tick);
  }

  /** Resolves when no write is in flight; null if none is. It stays pending if the disk fails or hangs. */
  drained(): Promise<void> | null {
    if (this.inFlight === 0) return null;
    this.#drained ??= new Promise(resolve => {
      this.#onDrained = resolve;
    });
    return this.#drained;
  }

  submit(ready: Ready, now: number, tick: number): void {
    const { number, afterPersist, mustPersist } = ready;
    if (!mustPersist && this.inFlight === 0) {
      this.#finish(number, afterPersist, false);
      return;
    }
    // Even a Ready with nothing to write waits: its messages may depend on what earlier ones are still writing.
    const wrote = mustPersist;
    const pending = { number, afterPersist, startedAt: now, tick, wrote, durable: !wrote };
    this.#pending.push(pending);
    if (mustPersist) this.#write(pending, ready);
  }

  #write(pending: Pending, { hardState, entries, snapshot }: Ready): void {
    this.#store.append({ hardState, entries, snapshot }, error => this.#written(pending, error));
  }

  /** After this call nothing more is reported. */
  stop(): void {
    this.#stopped = true;
  }

  #written(pending: Pending, error: Error | null): void {
    if (this.#stopped) return;
    if (error !== null) return this.#failed(error);
    pending.durable = true;
    while (this.#head < this.#pending.length && this.#pending[this.#head]!.durable) {
      const { number, afterPersist, wrote } = this.#pending[this.#head]!;
      this.#head += 1;
      this.#finish(number, afterPersist, wrote);
    }
    if (this.#head === this.#pending.length) {
      this.#pending = [];
      this.#head = 0;
      this.#drained = null;
      this.#onDrained();
    } else if (this.#head > 1024) {
      this.#pending = this.#pending.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Stops the node at the first failed write or sync. The system may have dropped the data, so a retry proves nothing. */
  #failed(error: Error): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#host.persistFailed(error);
  }

  #finish(number: number, afterPersist: readonly Message[], wrote: boolean): void {
    assert(number > this.#persistedReady, 'Readys become durable in order');
    this.#persistedReady = number;
    this.#host.persisted(number, afterPersist, wrote);
  }
}
