// The time of this project's own tests is that of everybody's.

import { seededRandom, VirtualClock } from '../../src/verify/testing/virtual-clock.ts';

export { seededRandom, VirtualClock };

/** Lets time pass until the promise settles. */
export async function runOn<T>(
  clock: VirtualClock,
  promise: Promise<T>,
  withinMs?: number,
): Promise<T> {
  let isSettled = false;
  const settled = () => (isSettled = true);
  promise.then(settled, settled);
  await clock.until(() => isSettled, withinMs);
  return promise;
}
