// The look at the checkpoint store that precedes a bootstrap. Without a state of its own, an instance can't bootstrap
// until it knows what the store holds. With one, it waits only for a while, unless the lease is required or
// its state is known to be outdated.

import type { LogIndex } from '../../../core/raft/types.ts';
import type { CheckpointInfo, CheckpointLoaded } from './io.ts';
import type { LocalInstance } from './local-instance.ts';

/** The longest that a bootstrap waits for a store that it can do without. */
export const STORE_WAIT_MS = 10_000;
const RETRY_MS = 2000;

type Load =
  | { readonly kind: 'idle' | 'loading' | 'failed' }
  | {
      readonly kind: 'loaded';
      readonly found: CheckpointInfo | null;
      readonly hasJournal: boolean;
    };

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

  get hasJournal(): boolean {
    return this.#load.kind === 'loaded' && this.#load.hasJournal;
  }

  /** Whether the next try of a failed load is not due yet. The lease is left to other candidates meanwhile. */
  isBackingOff(passedMs: number): boolean {
    if (this.#load.kind !== 'failed' || this.#isOptional) return false;
    this.#sinceChangeMs += passedMs;
    return this.#sinceChangeMs < RETRY_MS;
  }

  /** Starts or repeats the load. Returns whether the bootstrap may go on. */
  poll(passedMs: number, ownIndex: LogIndex): boolean {
    const self = this.#self;
    const { kind } = this.#load;
    if (self.settings.hasCheckpoints !== true || kind === 'loaded') return true;
    this.#sinceChangeMs += passedMs;
    const isSlow = kind === 'loading' && this.#sinceChangeMs >= STORE_WAIT_MS;
    if (isSlow) this.problem ??= 'the store has not answered yet';
    if (this.#isOptional && (kind === 'failed' || isSlow)) return true;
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
      result.problem === null
        ? { kind: 'loaded', found: result.found, hasJournal: result.hasJournal === true }
        : { kind: 'failed' },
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

  get #isOptional(): boolean {
    const self = this.#self;
    return (
      self.state.kind === 'kept' &&
      self.stateRank === 'current' &&
      self.lease?.view.needsJournal !== true &&
      self.settings.lease?.isRequired !== true
    );
  }

  #change(load: Load): void {
    this.#load = load;
    this.#sinceChangeMs = 0;
  }
}
