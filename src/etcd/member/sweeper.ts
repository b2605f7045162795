// Removes what compactions have hidden, on every member and by itself. Each batch of writes removes as
// much as it writes; this does the rest, a little in each turn, whether or not anybody writes.

import type { KvMachine } from '../../kv/kv-machine.ts';
import type { Logger } from '../config/logger.ts';

/** About a millisecond. */
const RECORDS_PER_TURN = 150;
/** More than this waits for the disk before the sweep goes on. */
const BACKLOG_BYTES_MAX = 256 * 1024;
const LOOK_MS = 500;
/** Unless somebody waits for the end, others have most of the time. */
const REST_MS = 2;

export class Sweeper {
  readonly #kv: KvMachine;
  readonly #logger: Logger;
  readonly #madeRoom: () => void;
  readonly #timer: NodeJS.Timeout;
  #waiting: (() => void)[] = [];
  #isSweeping = false;
  #isStopped = false;

  constructor(kv: KvMachine, logger: Logger, madeRoom: () => void = () => {}) {
    this.#madeRoom = madeRoom;
    this.#kv = kv;
    this.#logger = logger;
    this.#timer = setInterval(() => this.#look(), LOOK_MS).unref();
  }

  /** Calls back once all that compactions have hidden is removed, from the disk too. */
  whenSwept(done: () => void): void {
    this.#waiting.push(done);
    this.#begin();
  }

  /** The store is closed, or about to be: no later turn may touch it. */
  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
  }

  #look(): void {
    if (!this.#kv.isSwept) this.#begin();
  }

  #begin(): void {
    if (this.#isSweeping) return;
    this.#isSweeping = true;
    setImmediate(() => this.#sweep());
  }

  #sweep(): void {
    if (this.#isStopped) return;
    let isSwept: boolean;
    try {
      isSwept = this.#kv.sweep(RECORDS_PER_TURN);
    } catch (error) {
      // A store that has failed stops its node, and with it those who wait here.
      this.#logger.warn('the sweep after a compaction ended', { error: String(error) });
      return;
    }
    if (!isSwept) return this.#sweepOn();
    this.#isSweeping = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    // A store that can no longer write stops the node by itself; nobody waits for it here.
    const settle = () => {
      this.#madeRoom();
      for (const done of waiting) done();
    };
    this.#kv.flush().then(settle, settle);
  }

  /**
   * Always in a later turn. In the middle of a long command nothing can be swept, and there may be nothing
   * to flush however much it has written: an immediate retry would leave the command no turn to end in.
   */
  #sweepOn(): void {
    const next = () => this.#sweep();
    const later = () => {
      if (this.#waiting.length > 0) setImmediate(next);
      else setTimeout(next, REST_MS).unref();
    };
    if (this.#kv.backlogBytes > BACKLOG_BYTES_MAX) this.#kv.flush().then(later, later);
    else later();
  }
}
