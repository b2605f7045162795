// Staggers slow snapshots across the nodes. Encoding a whole state blocks the event loop, and all nodes would do so at
// the same index. If that pause approaches an election timeout, the nodes take turns using a lock, and a leader
// transfers leadership before its turn. The cluster then always has a leader and a responsive majority.

import { onAbort } from '../../../core/base/abort.ts';
import { type Clock, pause, type Timer } from '../../../core/base/clock.ts';
import type { Lock, LockOptions } from '../../../shared/coordination/locks/lock.ts';

export interface StaggerHost {
  readonly clock: Clock;
  readonly electionMs: number;
  /** How long the next snapshot will block the event loop; see UserState. */
  expectedMs(knownFromMs: number): number;
  /** False if the cluster has no quorum without this node. */
  canTakeTurns(): boolean;
  isLeader(): boolean;
  handOver(): Promise<unknown>;
  catchUp(): Promise<unknown>;
  lock(name: string, options: LockOptions): Promise<Lock>;
}

/** This name can't collide with a user's lock: see userLockName(). */
const LOCK = 'locks/snapshot';
const HARMLESS_FRACTION = 1 / 4;
/** The log grows while a node waits, so after this long it takes its snapshot without the lock. */
const WAIT_MS = 600_000;
/** A node can't renew the lock during its snapshot, which on a busy machine takes many times longer than expected. */
const TTL_MS_MIN = 30_000;
const PAUSE_FACTOR = 20;
const UNUSED_MS = 10_000;

type State =
  { readonly is: 'idle' | 'waiting' } | { readonly is: 'granted'; readonly lock: Lock | null };

export class StaggeredSnapshots {
  readonly #host: StaggerHost;
  #state: State = { is: 'idle' };
  #unused: Timer | null = null;

  constructor(host: StaggerHost) {
    this.#host = host;
  }

  /**
   * Whether to take the snapshot now. Called after each applied batch while one is due; the entries of the lock clock
   * ensure that batches keep coming.
   */
  maySnapshotNow(): boolean {
    if (this.#state.is === 'idle') return this.#isHarmless();
    if (this.#state.is === 'waiting') return false;
    this.endTurn();
    return true;
  }

  /** Releases the lock once this node has caught up again. Also called after a leader's snapshot was restored. */
  endTurn(): void {
    const state = this.#state;
    this.#state = { is: 'idle' };
    if (state.is !== 'granted') return;
    this.#unused?.cancel();
    const release = () => state.lock?.release();
    this.#host.clock.endOfTurn(() => void this.#host.catchUp().then(release, release));
  }

  #isHarmless(): boolean {
    const host = this.#host;
    const harmlessMs = host.electionMs * HARMLESS_FRACTION;
    const ms = host.canTakeTurns() ? host.expectedMs(harmlessMs) : 0;
    if (ms < harmlessMs) return true;
    void this.#waitForTurn(Math.min(TTL_MS_MIN + Math.ceil(PAUSE_FACTOR * ms), WAIT_MS));
    return false;
  }

  async #waitForTurn(ttlMs: number): Promise<void> {
    const host = this.#host;
    const waiting = { is: 'waiting' } as const;
    this.#state = waiting;
    // The leader goes last, so that its successor has already taken its snapshot.
    if (host.isLeader()) await pause(host.clock, host.electionMs);
    const lock = await host.lock(LOCK, { ttlMs, waitMs: WAIT_MS }).catch(() => null);
    if (this.#state === waiting) await host.handOver();
    if (this.#state === waiting) this.#grant(lock);
    else await lock?.release();
  }

  /**
   * Starts this node's turn, with a timeout: if a snapshot was meanwhile taken for a follower, none is due any more,
   * and the unused turn would block the other nodes.
   */
  #grant(lock: Lock | null): void {
    this.#state = { is: 'granted', lock };
    if (lock === null || lock.signal.aborted) return;
    const timer = this.#host.clock.after(UNUSED_MS, () => this.endTurn());
    this.#unused = timer;
    onAbort(lock.signal, () => timer.cancel());
  }
}
