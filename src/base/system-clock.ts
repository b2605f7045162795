// The real time of this process, for everything that runs outside of the simulator.

import type { Clock, Timer } from './clock.ts';
import { captureContext } from './system-context.ts';

/** setTimeout() fires at once for a longer delay. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export const systemClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  cpu() {
    // Node 20 can only measure the whole process.
    const usage: { cpuUsage(): NodeJS.CpuUsage; threadCpuUsage?(): NodeJS.CpuUsage } = process;
    const { user, system } = usage.threadCpuUsage?.() ?? usage.cpuUsage();
    return (user + system) / 1000;
  },
  after(delayMs, fire) {
    if (delayMs > TIMER_MS_MAX) return afterLong(delayMs, fire);
    const timer = setTimeout(fire, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
  // libuv runs immediates right after the poll phase, which runs the callbacks of all ready sockets and files. By then
  // all input that has arrived was delivered.
  endOfTurn(run) {
    setImmediate(run);
  },
  captureContext,
};

function afterLong(delayMs: number, fire: () => void): Timer {
  const rest = () => {
    timer = systemClock.after(delayMs - TIMER_MS_MAX, fire);
  };
  let timer = systemClock.after(TIMER_MS_MAX, rest);
  return { cancel: () => timer.cancel() };
}
