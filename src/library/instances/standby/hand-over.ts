// The last step of an instance that has released the lease to its standbys, without a last checkpoint.

import { type Clock, pause } from '../../../core/base/clock.ts';
import type { LeaseStore } from '../lease/store.ts';

const POLL = { everyMs: 250, forMs: 2000 };

/** Whether another cluster starts soon. The standbys may be stopping as well. */
export async function hasSuccessor(
  store: LeaseStore,
  clock: Clock,
  cluster: number,
): Promise<boolean> {
  for (const until = clock.now() + POLL.forMs; clock.now() < until;) {
    await pause(clock, POLL.everyMs);
    const record = await store.read();
    if (record === null) return false;
    if (record.cluster !== cluster) return true;
  }
  return false;
}
