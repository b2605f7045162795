// What the storms share: their range of seeds, and a clock that needs no real turns of the event loop.

import { VirtualClock } from './virtual-clock.ts';

/** Parses one seed (`17`) or a range (`501-1000`). */
export function seedsIn(range: string): number[] {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(range) ?? [];
  const length = Number(last) - Number(first) + 1;
  if (!(length > 0))
    throw new Error(`${range} is not a seed or a range of seeds, such as 17 or 501-1000`);
  return Array.from({ length }, (_, i) => Number(first) + i);
}

class StormClock extends VirtualClock {
  protected override readonly quietTurns = 1;
}

/** For nodes without real I/O. A tick that a promise asks for comes when all promises have run. */
export function stormClock(): VirtualClock {
  return new StormClock(0, run => void Promise.resolve().then(() => process.nextTick(run)));
}
