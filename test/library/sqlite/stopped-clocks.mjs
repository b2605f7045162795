// A pause of the process that neither clock of the service's thread shows, as after the pause of a virtual machine.

const hrtime = process.hrtime.bigint;
const now = performance.now.bind(performance);
const wall = Date.now;
let missedMs = 0;

process.hrtime.bigint = () => hrtime() - BigInt(missedMs) * 1_000_000n;
performance.now = () => now() - missedMs;
Date.now = () => wall() - missedMs;

/** Returns after SIGCONT. */
export function stopWithClocks() {
  const from = now();
  process.kill(process.pid, 'SIGSTOP');
  missedMs += Math.floor(now() - from);
}

export function correctClocks() {
  missedMs = 0;
}
