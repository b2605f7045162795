// Removes compacted versions in the background, independently on each member. Each batch of writes also removes as much
// as it writes. The sweeper does the rest, a little per turn, even when there are no writes.

import { every, type Timer } from '../../../core/base/clock.ts';
import type { KvMachine } from '../../kv/kv-machine.ts';
import type { Logger } from '../config/logger.ts';
import type { MemberHost } from './host.ts';

/** About a millisecond. */
const RECORDS_PER_TURN = 150;
/** With more unflushed data than this, the sweep waits for the disk. */
const BACKLOG_BYTES_MAX = 256 * 1024;
const POLL_MS = 500;
/** The pause between steps, unless a caller is waiting for the sweep to finish. */
const REST_MS = 2;

export class Sweeper {
  readonly #host: MemberHost;
  readonly #kv: KvMachine;
  readonly #logger: Logger;
  readonly #onSwept: () => void;
  readonly #timer: Timer;
  #waiting: (() => void)[] = [];
  #isSweeping = false;
  #isStopped = false;

  constructor(host: MemberHost, kv: KvMachine, logger: Logger, onSwept: () => void = () => {}) {
    this.#host = host;
    this.#onSwept = onSwept;
    this.#kv = kv;
    this.#logger = logger;
    this.#timer = every(host.background, POLL_MS, () => this.#poll());
  }

  /** Calls `done` once all compacted versions are removed and that is flushed to disk. */
  whenSwept(done: () => void): void {
    this.#waiting.push(done);
    this.#begin();
  }

  /** Stops the sweep before the store is closed, so that no later turn touches the store. */
  stop(): void {
    this.#isStopped = true;
    this.#timer.cancel();
  }

  #poll(): void {
    if (!this.#kv.isSwept) this.#begin();
  }

  #begin(): void {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    this.#host.workClock.nextTurn(() => this.#sweep());
  }

  #sweep(): void {
    if (this.#isStopped) return;
    let isSwept: boolean;
    try {
      isSwept = this.#kv.sweep(RECORDS_PER_TURN);
    } catch (error) {
      // A failed store stops the node, which also ends the waiting calls.
      this.#logger.warn('removing compacted versions failed', { error: String(error) });
      return;
    }
    if (!isSwept) return this.#scheduleNextStep();
    this.#isSweeping = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    // A failed flush stops the node, so the waiting calls are released either way.
    const settle = () => {
      this.#onSwept();
      for (const done of waiting) done();
    };
    this.#kv.flush().then(settle, settle);
  }

  /**
   * Schedules the next step, always in a later turn. During a long command nothing can be swept and there may be
   * nothing to flush, so an immediate retry would starve that command.
   */
  #scheduleNextStep(): void {
    const next = () => this.#sweep();
    const later = () => {
      if (this.#waiting.length > 0) this.#host.workClock.nextTurn(next);
      else this.#host.workClock.later(next, REST_MS);
    };
    if (this.#kv.backlogBytes > BACKLOG_BYTES_MAX) this.#kv.flush().then(later, later);
    else later();
  }
}
