// A state that leaves as a whole holds the event loop while it is encoded, and all nodes are due at the same index.
// If that pause comes near an election timeout, the nodes take turns by a lock, and a leader hands over before its
// turn: the cluster always has a leader and a majority that answers.

import { onAbort } from '../../base/abort.ts';
import { type Clock, pause, type Timer } from '../../base/clock.ts';
import type { Lock, LockOptions } from '../../coordination/locks/lock.ts';

export interface TurnHost {
  readonly clock: Clock;
  readonly electionMs: number;
  /** How long the next snapshot will hold the event loop; see UserState. */
  expectedMs(knownFromMs: number): number;
  /** False in a cluster that has no majority without this node, or whose upgrade is not finished. */
  canTakeTurns(): boolean;
  isLeader(): boolean;
  handOver(): Promise<unknown>;
  catchUp(): Promise<unknown>;
  lock(name: string, options: LockOptions): Promise<Lock>;
}

/** No lock of a user has this name: see userLockName(). */
const LOCK = 'locks/snapshot';
const HARMLESS_PART = 1 / 4;
/** The log grows while a node waits, so after this long it makes its snapshot out of turn. */
const WAIT_MS = 600_000;
/** A node can't renew the lock during its pause, which on a busy machine is many times as long as expected. */
const TTL_MS_MIN = 30_000;
const PAUSE_FACTOR = 20;
const UNUSED_MS = 10_000;

type State =
  | { readonly is: 'idle' | 'waiting' }
  | { readonly is: 'granted'; readonly lock: Lock | null };

export class StaggeredSnapshots {
  readonly #host: TurnHost;
  #state: State = { is: 'idle' };
  #unused: Timer | null = null;

  constructor(host: TurnHost) {
    this.#host = host;
  }

  /** Asked after each batch while a snapshot is due. The entries of the lock's clock keep the batches coming. */
  isNow(): boolean {
    if (this.#state.is === 'idle') return this.#isHarmless();
    if (this.#state.is === 'waiting') return false;
    this.passOn();
    return true;
  }

  /** The next node may pause once this one has caught up again. Also called when a leader's snapshot was restored. */
  passOn(): void {
    const state = this.#state;
    this.#state = { is: 'idle' };
    if (state.is !== 'granted') return;
    this.#unused?.cancel();
    const release = () => state.lock?.release();
    this.#host.clock.endOfTurn(() => void this.#host.catchUp().then(release, release));
  }

  #isHarmless(): boolean {
    const host = this.#host;
    const harmlessMs = host.electionMs * HARMLESS_PART;
    const ms = host.canTakeTurns() ? host.expectedMs(harmlessMs) : 0;
    if (ms < harmlessMs) return true;
    void this.#standInLine(Math.min(TTL_MS_MIN + Math.ceil(PAUSE_FACTOR * ms), WAIT_MS));
    return false;
  }

  async #standInLine(ttlMs: number): Promise<void> {
    const host = this.#host;
    const waiting = { is: 'waiting' } as const;
    this.#state = waiting;
    // The leader comes last, so that its successor has had its turn.
    if (host.isLeader()) await pause(host.clock, host.electionMs);
    const lock = await host.lock(LOCK, { ttlMs, waitMs: WAIT_MS }).catch(() => null);
    if (this.#state === waiting) await host.handOver();
    if (this.#state === waiting) this.#grant(lock);
    else await lock?.release();
  }

  /** After a snapshot for a follower none is due, and an unused turn would keep the other nodes waiting. */
  #grant(lock: Lock | null): void {
    this.#state = { is: 'granted', lock };
    if (lock === null || lock.signal.aborted) return;
    const timer = this.#host.clock.after(UNUSED_MS, () => this.passOn());
    this.#unused = timer;
    onAbort(lock.signal, () => timer.cancel());
  }
}
