// The messages between the two threads of a simulated node. Each takes a random time, and they keep their order. The service
// sometimes takes none for long, so that the replica goes on while its state machine falls behind.

import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import type { ThreadControls } from './virtual-thread.ts';

const MESSAGE_US = [10, 500] as const;
const BUSY_SHARE = 0.02;
const BUSY_US = [1000, 200_000] as const;

/**
 * Simulates the thread of a node's replica.
 * @param mayBlock False in a run without faults, and in the liveness phase.
 */
export function simulatedThread(
  process: Process,
  chance: Prng,
  mayBlock: () => boolean,
): ThreadControls {
  const { world } = process;
  const inOrder = (drawUs: () => number) => {
    let lastAt = 0;
    return (deliver: () => void): void => {
      lastAt = Math.max(lastAt, world.now + Math.round(drawUs()));
      world.after(lastAt - world.now, 'turn', process, () => {
        process.stir();
        deliver();
      });
    };
  };
  const usualUs = () => chance.logUniform(...MESSAGE_US);
  const isBusy = () => mayBlock() && chance.chance(BUSY_SHARE);
  return {
    toWorker: inOrder(usualUs),
    toService: inOrder(() => (isBusy() ? chance.logUniform(...BUSY_US) : usualUs())),
  };
}
