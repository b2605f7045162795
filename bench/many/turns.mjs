// The longest turn of this event loop: by the clock, and in the processor time of its thread, which leaves out the
// waits for a core. Both include the collection of garbage.

import { setTimeout as pause } from 'node:timers/promises';

const longest = { ms: 0, cpuMs: 0 };

export async function watchLoop() {
  let before = moment();
  setInterval(() => {
    const now = moment();
    for (const name in now) longest[name] = Math.max(longest[name], now[name] - before[name]);
    before = now;
  }, 1);
  await pause(20);
}

export function longestTurn() {
  return pause(20, longest);
}

function moment() {
  const { user, system } = process.threadCpuUsage();
  return { ms: performance.now(), cpuMs: (user + system) / 1000 };
}
