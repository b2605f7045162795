// A timer for a condition that must hold for a while.

import type { Clock, Timer } from './clock.ts';

const CHECK_EVERY_MS = 1000;

/** Calls `fire` once `isTrue` has held at two checks in a row, which are a second apart. */
export function whenLasting(clock: Clock, isTrue: () => boolean, fire: () => void): Timer {
  let timer: Timer;
  const check = (wasTrue: boolean): void => {
    const isStillTrue = isTrue();
    if (wasTrue && isStillTrue) fire();
    else timer = clock.after(CHECK_EVERY_MS, () => check(isStillTrue));
  };
  check(false);
  return { cancel: () => timer.cancel() };
}
