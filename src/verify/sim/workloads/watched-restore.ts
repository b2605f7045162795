// Notices a user's restoreParts() that waits for real I/O or a real timer. Neither completes while virtual time runs, so
// the node would never start, and the run would blame the cluster.

import type { StateMachineInParts } from '../../../library/node/interfaces/state-machine.ts';
import type { Judge } from '../oracles/judge.ts';
import type { Process } from '../time/process.ts';

export type Restore = (
  user: StateMachineInParts<never, unknown, unknown>,
  parts: AsyncIterable<never>,
) => Promise<void>;

/** Shorter than every bound of the liveness phase. */
const STALLED_US = 1_000_000;

export function watchedRestore(process: Process, judge: Judge): Restore {
  return async (user, parts) => {
    const progress = { parts: 0, isReading: false, isOver: false };
    async function* counted(): AsyncGenerator<never, void> {
      progress.isReading = true;
      for await (const part of parts) {
        progress.parts += 1;
        progress.isReading = false;
        yield part;
        progress.isReading = true;
      }
      progress.parts += 1;
      progress.isReading = false;
    }
    const checkLater = (seen: number): void =>
      void process.world.after(STALLED_US, 'check', process, () => {
        if (progress.isOver) return;
        if (progress.isReading || progress.parts !== seen) return checkLater(progress.parts);
        const text =
          'restoreParts() waits for real I/O or a real timer, which never completes in a simulation. Give the simulated state machine a substitute that works in memory.';
        judge.fail('own', process.node, text);
      });
    checkLater(-1);
    try {
      await user.restoreParts(counted());
    } finally {
      progress.isOver = true;
    }
  };
}
