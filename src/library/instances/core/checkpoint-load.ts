// The load of the stored state that precedes a bootstrap. No cluster starts until its proposer knows what the store holds.

import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { CheckpointInfo, CheckpointLoaded } from './io.ts';
import type { LocalInstance } from './local-instance.ts';

/** A load that takes this long is reported. */
const SLOW_MS = 10_000;
const RETRY_MS = 2000;

type Load =
  | { readonly kind: 'idle' | 'loading' | 'failed' }
  | { readonly kind: 'loaded'; readonly found: CheckpointInfo | null };

export class CheckpointLoad {
  /** Why the last load failed, or that the present one is slow; null otherwise. */
  problem: string | null = null;
  readonly #self: LocalInstance;
  #load: Load = { kind: 'idle' };
  #sinceChangeMs = 0;
  #attempt = 0;

  constructor(self: LocalInstance) {
    this.#self = self;
  }

  /** The newest checkpoint; null if there is none, and undefined if that is not known. */
  get found(): CheckpointInfo | null | undefined {
    return this.#load.kind === 'loaded' ? this.#load.found : undefined;
  }

  /** Whether the next try of a failed load is not due yet. The lease is left to other candidates meanwhile. */
  isBackingOff(passedMs: number): boolean {
    if (this.#load.kind !== 'failed') return false;
    this.#sinceChangeMs += passedMs;
    return this.#sinceChangeMs < RETRY_MS;
  }

  /** Starts or repeats the load. Returns whether the bootstrap may go on. */
  poll(passedMs: number, ownIndex: LogIndex): boolean {
    const self = this.#self;
    const { kind } = this.#load;
    if (self.lease === null || kind === 'loaded') return true;
    this.#sinceChangeMs += passedMs;
    const isSlow = kind === 'loading' && this.#sinceChangeMs >= SLOW_MS;
    if (isSlow) this.problem ??= 'the store has not answered yet';
    if (kind === 'idle' || kind === 'failed') {
      this.#change({ kind: 'loading' });
      self.emit({ kind: 'loadCheckpoint', attempt: ++this.#attempt, ownIndex });
    }
    return false;
  }

  finished(result: CheckpointLoaded): void {
    if (result.attempt !== this.#attempt || this.#load.kind !== 'loading') return;
    this.problem = result.problem;
    this.#change(
      result.problem === null ? { kind: 'loaded', found: result.found } : { kind: 'failed' },
    );
  }

  /** The next bootstrap loads again, because the store may change until then. */
  reset(): void {
    this.problem = null;
    this.#change({ kind: 'idle' });
  }

  /** Drops a load that was made under a lease which the instance no longer holds. */
  invalidate(): void {
    if (this.#load.kind !== 'failed') this.#change({ kind: 'idle' });
  }

  #change(load: Load): void {
    this.#load = load;
    this.#sinceChangeMs = 0;
  }
}
