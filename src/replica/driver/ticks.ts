// Gives the core one tick for each interval that has passed, however late the event loop is, and tells it when the
// machine was suspended.

import type { Clock } from '../../base/clock.ts';
import type { Input } from '../../raft/io.ts';
import type { RaftCore } from './driver-types.ts';
import { SuspensionDetector } from './suspension.ts';

/** After a pause of the event loop, more ticks at once would start elections on stale information. */
const TICKS_AT_ONCE_MAX = 3;
const TICK: Input = { kind: 'tick' };
const SUSPENDED: Input = { kind: 'suspended' };

export class Ticks {
  readonly #core: RaftCore;
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #heartbeatTicks: number;
  readonly #suspension: SuspensionDetector;
  #tickedAt: number;
  #skipped = 0;
  #lateHeartbeats = 0;

  constructor(
    core: RaftCore,
    clock: Clock,
    times: {
      readonly tickMs: number;
      readonly electionMs: number;
      readonly heartbeatTicks: number;
    },
  ) {
    this.#core = core;
    this.#clock = clock;
    this.#tickMs = times.tickMs;
    this.#heartbeatTicks = times.heartbeatTicks;
    this.#suspension = new SuspensionDetector(clock, times.tickMs, times.electionMs);
    this.#tickedAt = clock.now();
  }

  /**
   * Whether this node leads, judged by the clock: after a pause another node may lead, until a quorum confirms this
   * one.
   */
  get isLeading(): boolean {
    return this.leadsFor(0);
  }

  /** Whether this node will still lead after `ms`. */
  leadsFor(ms: number): boolean {
    if (!this.#core.isLeader || this.#suspension.isLikely) return false;
    const passed = Math.floor((this.#clock.now() + ms - this.#tickedAt) / this.#tickMs);
    return this.#core.leadsNow(Math.max(0, passed));
  }

  /** Ticks left out because the event loop was late. */
  get skipped(): number {
    return this.#skipped;
  }

  /** Pauses of two heartbeat intervals or more while this node was the leader. */
  get lateHeartbeats(): number {
    return this.#lateHeartbeats;
  }

  untilNext(now: number, batchesTicks = false): number {
    const ticks = batchesTicks ? TICKS_AT_ONCE_MAX : 1;
    return Math.max(this.#tickedAt + ticks * this.#tickMs - now, 0);
  }

  /** Steps the ticks that are due, up to TICKS_AT_ONCE_MAX, and reports the rest to the core as missed. */
  catchUp(now: number): void {
    const due = Math.floor((now - this.#tickedAt) / this.#tickMs);
    const ticks = Math.min(due, TICKS_AT_ONCE_MAX);
    const missed = due - ticks;
    this.#skipped += missed;
    if (missed > 0 && due >= 2 * this.#heartbeatTicks && this.#core.isLeader)
      this.#lateHeartbeats++;
    // Carry the remainder of a tick over. Dropping it at each pause would let leases outlive their duration.
    this.#tickedAt += due * this.#tickMs;
    for (let i = 0; i < ticks; i++) {
      this.#core.step(i === 0 && missed > 0 ? { kind: 'tick', missed } : TICK);
    }
    if (this.#suspension.noticed()) this.#core.step(SUSPENDED);
  }

  /**
   * Called before a read, so that no lease outlives a pause of the process. Without a wall clock a suspension can't be
   * detected, and no lease holds.
   */
  catchUpForRead(): void {
    this.catchUp(this.#clock.now());
    if (this.#clock.wall === undefined) this.#core.step(SUSPENDED);
  }
}
