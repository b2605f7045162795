// The leader releases the write lock for nodes that are absent, as releasesOfAbsent() of write-lock.ts decides. These commands
// do not wait for the leader's own transactions.

import type { Clock } from '../../../core/base/clock.ts';
import type { AbsentPeers } from '../../../core/engine/driver/driver-types.ts';
import { type LockCommand, releasesOfAbsent, type WriteLock } from '../tables/write-lock.ts';

interface AbsentWritersHost {
  readonly clock: Clock;
  readonly takeoverMs: number;
  lock(): WriteLock;
  propose(command: LockCommand): Promise<unknown>;
}

export class AbsentWriters {
  readonly #host: AbsentWritersHost;
  #absent: AbsentPeers = new Map();
  #isBusy = false;

  constructor(host: AbsentWritersHost) {
    this.#host = host;
  }

  set(absent: AbsentPeers): void {
    this.#absent = absent;
    this.check();
  }

  /** Call this after each change of the lock. */
  check(): void {
    if (this.#isBusy || this.#absent.size === 0 || this.#releases().length === 0) return;
    this.#isBusy = true;
    this.#host.clock.endOfTurn(() => void this.#release());
  }

  #releases(): LockCommand[] {
    return releasesOfAbsent(this.#host.lock(), this.#absent, this.#host.takeoverMs);
  }

  /** A release that fails is tried again when the driver next reports the absent peers. */
  async #release(): Promise<void> {
    const results = await Promise.allSettled(this.#releases().map(this.#host.propose));
    this.#isBusy = false;
    if (results.every(({ status }) => status === 'fulfilled')) this.check();
  }
}
