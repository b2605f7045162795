// Lets a node finish its own work before its next result reaches a slow caller. A write takes many steps on three nodes,
// and each of them would otherwise wait for the rendering of a page. Quick callers get their results without this wait.

import { type Clock, waitAtMost } from '../../../core/base/clock.ts';

/** Callers count as slow above this mean time for each result. */
const SLOW_MS = 0.5;
/** The weight of the newest result in that mean. */
const WEIGHT = 1 / 16;
/** A node that always has work still delivers results after this time. */
const WORK_MS_MAX = 5;
const DISK_MS_MAX = 2;
/** The event loop is idle during a wait for the disk. It has no time for that while results are this late. */
const OVERLOAD_MS = 100;

export interface NodeWork {
  /** Whether the driver or the writer has work for the end of this turn. */
  hasWork(): boolean;
  /** Resolves when the log's writes in flight have ended; null if there are none. */
  logWritten(): Promise<void> | null;
  /** Whether no write and no other node can be waiting for this event loop. Default false. */
  isAwaitedByNone?(): boolean;
}

export class NodePriority {
  readonly #clock: Clock;
  readonly #node: NodeWork;
  #meanMs = 0;

  constructor(clock: Clock, node: NodeWork) {
    this.#clock = clock;
    this.#node = node;
  }

  /** Whether the next result must wait for idle(). */
  get comesFirst(): boolean {
    return this.#meanMs > SLOW_MS && this.#node.isAwaitedByNone?.() !== true;
  }

  /** Records the time for which a caller has kept the event loop after its result. */
  recordCaller(ms: number): void {
    this.#meanMs += WEIGHT * (ms - this.#meanMs);
  }

  /**
   * Resolves when the node has handled the input that has arrived, and all that follows from it.
   * @param delayMs The age of the oldest waiting result.
   */
  async idle(delayMs: number): Promise<void> {
    const clock = this.#clock;
    await this.#endOfTurn();
    const from = clock.now();
    const diskUntil = delayMs < OVERLOAD_MS ? from + DISK_MS_MAX : from;
    while (clock.now() - from < WORK_MS_MAX) {
      if (!this.#node.hasWork()) {
        const leftMs = diskUntil - clock.now();
        const written = leftMs > 0 ? this.#node.logWritten() : null;
        if (written === null) return;
        await waitAtMost(clock, leftMs, written);
      }
      await this.#endOfTurn();
    }
  }

  #endOfTurn(): Promise<void> {
    return new Promise(resolve => this.#clock.endOfTurn(resolve));
  }
}
