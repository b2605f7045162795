// What the storms share: their range of seeds, and a clock that needs no real turns of the event loop.

import { VirtualClock } from './virtual-clock.ts';

/** `1000` means the seeds 1 to 1000, and `501-1000` a part of them. */
export function seedsIn(range: string): number[] {
  const [, first = '1', last] = /^(?:(\d+)-)?(\d+)$/.exec(range) ?? [];
  const length = Number(last) - Number(first) + 1;
  if (!(length > 0)) throw new Error(`${range} is no range of seeds, such as 1000 or 501-1000`);
  return Array.from({ length }, (_, i) => Number(first) + i);
}

class StormClock extends VirtualClock {
  protected override readonly quietTurns = 1;
}

/** For nodes without real I/O. A tick that a promise asks for comes when all promises have run. */
export function stormClock(): VirtualClock {
  return new StormClock(0, run => void Promise.resolve().then(() => process.nextTick(run)));
}
