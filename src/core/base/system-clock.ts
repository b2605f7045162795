// The real time of this process, for everything that runs outside of the simulator.

import type { Timer } from './clock.ts';
import type { WallClock } from './host.ts';
import { captureContext } from './system-context.ts';

/** setTimeout() fires at once for a longer delay. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export const systemClock: WallClock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  cpu() {
    // A runtime that imitates Node may only measure the whole process.
    const usage: { cpuUsage(): NodeJS.CpuUsage; threadCpuUsage?(): NodeJS.CpuUsage } = process;
    const { user, system } = usage.threadCpuUsage?.() ?? usage.cpuUsage();
    return (user + system) / 1000;
  },
  after: (delayMs, fire) => startTimer(delayMs, fire, true),
  // libuv runs immediates right after the poll phase, which runs the callbacks of all ready sockets and files. By then
  // all input that has arrived was delivered.
  endOfTurn(run) {
    setImmediate(run);
  },
  task(run) {
    setImmediate(run);
  },
  captureContext,
};

/** A system clock whose timers do not keep the process alive. */
export const backgroundClock: WallClock = {
  ...systemClock,
  after: (delayMs, fire) => startTimer(delayMs, fire, false),
};

function startTimer(delayMs: number, fire: () => void, keepsAlive: boolean): Timer {
  if (delayMs > TIMER_MS_MAX) return startLongTimer(delayMs, fire, keepsAlive);
  const timer = setTimeout(fire, delayMs);
  if (!keepsAlive) timer.unref();
  return { cancel: () => clearTimeout(timer) };
}

function startLongTimer(delayMs: number, fire: () => void, keepsAlive: boolean): Timer {
  const rest = () => {
    timer = startTimer(delayMs - TIMER_MS_MAX, fire, keepsAlive);
  };
  let timer = startTimer(TIMER_MS_MAX, rest, keepsAlive);
  return { cancel: () => timer.cancel() };
}
