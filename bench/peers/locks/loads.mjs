// The workloads of the lock benchmark. An adapter's `lock(name, caller)` resolves to an object with `release()`.
// Callers are numbered from 0, and each holds at most one lock.

import { setTimeout as pause } from 'node:timers/promises';

/** Long enough for the previous holder to be waiting again. */
const HOLD_MS = 5;

export function lockLoads({ lock }) {
  return {
    uncontended: (callers, seconds) => uncontended(lock, callers, seconds),
    contended: (callers, seconds) => contended(lock, callers, seconds),
  };
}

/** Each caller locks and releases its own name. A sample is the time of both calls. */
function uncontended(lock, callers, seconds) {
  return sampled(callers, seconds, async (caller, samples, isOver) => {
    const name = `lock-${caller}`;
    do {
      const from = performance.now();
      await (await lock(name, caller)).release();
      samples.push(performance.now() - from);
    } while (!isOver());
  });
}

/**
 * All callers want one lock. A sample is the time from the call of release() until another caller holds the lock.
 * A caller asks again only once its successor holds the lock, so it can't take the lock back without waiting.
 */
function contended(lock, callers, seconds) {
  let holder = null;
  let released = null;
  return sampled(callers, seconds, async (caller, samples, isOver) => {
    for (let isLast = false; !isLast;) {
      const held = await lock('contended', caller);
      if (holder !== null) throw new Error(`callers ${holder} and ${caller} hold the same lock`);
      holder = caller;
      // Callers leave once the time is over, so later handovers have fewer waiters.
      if (released?.isSampled) samples.push(performance.now() - released.at);
      released?.onTaken();
      await pause(HOLD_MS);
      isLast = isOver() && samples.length > 0;
      holder = null;
      const taken = new Promise(onTaken => {
        released = { at: performance.now(), isSampled: !isLast, onTaken };
      });
      await held.release();
      if (!isLast) await taken;
    }
  });
}

async function sampled(callers, seconds, loop) {
  const samples = [];
  const from = performance.now();
  const isOver = () => performance.now() - from > 1000 * seconds;
  await Promise.all(Array.from({ length: callers }, (_, caller) => loop(caller, samples, isOver)));
  const count = samples.length;
  const rate = (1000 * count) / (performance.now() - from);
  return { count, rate, medianMs: Float64Array.from(samples).sort()[count >> 1] };
}
