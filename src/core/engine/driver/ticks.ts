// Gives the core one tick for each interval that has passed, however late the event loop is, and tells it when the
// machine was suspended. An idle node sleeps through the ticks that have no effect, and steps them when it wakes.

import type { Clock, Timer } from '../../base/clock.ts';
import type { Input } from '../raft/io.ts';
import type { RaftCore } from './driver-types.ts';
import { SuspensionDetector } from './suspension.ts';

/** After a pause of the event loop, more ticks at once would start elections on stale information. */
const TICKS_AT_ONCE_MAX = 3;
/** Node's timers fire up to this much too early, and one that does costs a second wake-up. */
const TIMER_EARLY_MS = 1;
const ROUNDING_MS = 0.01;
const TICK: Input = { kind: 'tick' };
const SUSPENDED: Input = { kind: 'suspended' };

interface TickHost {
  /** Called by the timer. It must call catchUp() and then plan(). */
  onTimer(): void;
  /** Whether no call is waiting, so that none has to be retried or timed out. */
  isIdle(): boolean;
  /** Whether ticks may be late even while calls wait. */
  batchesTicks(): boolean;
}

/** Turns elapsed time into ticks for the core. */
export class Ticks {
  readonly #core: RaftCore;
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #heartbeatTicks: number;
  readonly #suspension: SuspensionDetector;
  readonly #host: TickHost;
  #tickedAt: number;
  #timer: Timer | null = null;
  /** The ticks from `#tickedAt` until the timer is due. */
  #ahead = 1;
  #isAsleep = false;
  /** Added to each sleep, once a timer of this clock has fired too early. */
  #marginMs = 0;
  #stepped = 0;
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
    host: TickHost,
  ) {
    this.#host = host;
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

  /** A measure of the time in which the event loop has run. */
  get stepped(): number {
    return this.#stepped;
  }

  /** Ticks left out because the event loop was late. */
  get skipped(): number {
    return this.#skipped;
  }

  /** Pauses of two heartbeat intervals or more while this node was the leader. */
  get lateHeartbeats(): number {
    return this.#lateHeartbeats;
  }

  /** While this is true, call wake() before any input to the core, and plan() after it. */
  get isAsleep(): boolean {
    return this.#isAsleep;
  }

  start(): void {
    this.#timer = this.#clock.after(this.#tickMs, this.#onTimer);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#isAsleep = false;
  }

  /** Steps the ticks that have passed during the sleep. An input that resets a timeout must come after them. */
  wake(): void {
    if (this.#isAsleep) this.catchUp(this.#clock.now());
  }

  /** Sets the timer for the next tick that may have an effect. */
  plan(now: number): void {
    const awake = this.#host.batchesTicks() ? TICKS_AT_ONCE_MAX : 1;
    const ahead = Math.max(awake, this.#host.isIdle() ? (this.#core.quietTicks ?? 1) : 1);
    this.#isAsleep = ahead > awake;
    if (this.#timer !== null && ahead === this.#ahead) return;
    this.#ahead = ahead;
    this.#timer?.cancel();
    const inMs = Math.max(this.#wakeAt - now, 0);
    this.#timer = this.#clock.after(inMs + (this.#isAsleep ? this.#marginMs : 0), this.#onTimer);
  }

  get #wakeAt(): number {
    return this.#tickedAt + this.#ahead * this.#tickMs;
  }

  readonly #onTimer = (): void => {
    this.#timer = null;
    if (this.#clock.now() < this.#wakeAt - ROUNDING_MS)
      this.#marginMs = Math.min(TIMER_EARLY_MS, this.#tickMs / 2);
    this.#host.onTimer();
  };

  /** Steps the ticks that were slept through and up to TICKS_AT_ONCE_MAX more, and reports the rest to the core as missed. */
  catchUp(now: number): void {
    const due = Math.floor((now - this.#tickedAt) / this.#tickMs);
    const slept = this.#isAsleep ? Math.max(this.#ahead - 1, 0) : 0;
    const ticks = Math.min(due, slept + TICKS_AT_ONCE_MAX);
    const missed = due - ticks;
    this.#stepped += ticks;
    this.#skipped += missed;
    this.#ahead -= due;
    if (missed > 0 && due - slept >= 2 * this.#heartbeatTicks && this.#core.isLeader)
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
