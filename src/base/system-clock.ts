// The real time of this process, for everything that runs outside of the simulator.

import type { Clock, Timer } from './clock.ts';

/** setTimeout() fires at once for a longer delay. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export const systemClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  after(delayMs, fire) {
    if (delayMs > TIMER_MS_MAX) return afterLong(delayMs, fire);
    const timer = setTimeout(fire, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  // libuv runs immediates right after the poll phase, in which the callbacks of all sockets and
  // files that are ready run: by then everything that has arrived was handed in.
  endOfTurn(run) {
    setImmediate(run);
  },
};

function afterLong(delayMs: number, fire: () => void): Timer {
  const rest = () => {
    timer = systemClock.after(delayMs - TIMER_MS_MAX, fire);
  };
  let timer = systemClock.after(TIMER_MS_MAX, rest);
  return { cancel: () => timer.cancel() };
}
