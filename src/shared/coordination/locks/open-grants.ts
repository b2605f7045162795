// The unreleased locks and leases of a node or a client, tracked so that close() can wait for their holders.

import type { Clock } from '../../../core/base/clock.ts';
import type { RenewedGrant } from './renewed-grant.ts';

/** How long close() waits for holders to stop gracefully. */
const CLOSE_MS = 1000;

export class OpenGrants<Id, C extends Pick<RenewedGrant, 'fail'>> extends Map<Id, C> {
  #whenNone: () => void = () => {};

  ended(id: Id): void {
    this.delete(id);
    if (this.size === 0) this.#whenNone();
  }

  failAll(error: Error): void {
    for (const claim of this.values()) claim.fail(error);
  }

  /** Resolves when all grants are released, or after CLOSE_MS. Returns null if there are none. */
  whenReleased(clock: Clock): Promise<void> | null {
    if (this.size === 0) return null;
    return new Promise(resolve => {
      const timer = clock.after(CLOSE_MS, resolve);
      this.#whenNone = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}
