// Frees the dead buffers of a launcher in time. V8 collects its young generation when the objects have filled it. A launcher
// that copies files makes few objects and many buffers, of which more than 100 MB would pile up until then.

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const GROWTH_BYTES_MAX = 16 * 1024 * 1024;
/** It looks more often while the buffers grow by this much from one look to the next. */
const BUSY_BYTES = 256 * 1024;
const LOOK_MS = { busy: 5, otherwise: 50 };

/**
 * Starts to watch the memory of buffers, and collects garbage to free the dead ones early.
 * @param bytesNow Returns the size of all buffers, with the dead ones.
 */
export function freeBuffersInTime(
  collect: () => void = youngCollection(),
  bytesNow = (): number => getHeapStatistics().external_memory,
): void {
  let last = bytesNow();
  let lowest = last;
  const look = (): void => {
    const bytes = bytesNow();
    const isBusy = Math.abs(bytes - last) > BUSY_BYTES;
    last = bytes;
    lowest = Math.min(lowest, bytes);
    if (bytes - lowest > GROWTH_BYTES_MAX) {
      collect();
      lowest = bytes;
    }
    setTimeout(look, isBusy ? LOOK_MS.busy : LOOK_MS.otherwise).unref();
  };
  look();
}

function youngCollection(): () => void {
  // Only contexts that are created later get the function.
  setFlagsFromString('--expose-gc');
  const gc: NodeJS.GCFunction = runInNewContext('gc');
  return () => gc({ type: 'minor' });
}
