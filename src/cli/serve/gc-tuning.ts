// Tunes V8's garbage collector for the server. The library never does this, because the process belongs to the user.

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * The young generation stops growing at this size, for both halves. Loading the code may have taken it to 16 MB already.
 * Node 24 would take 128 MB, and dead buffers stay until that is full.
 */
const YOUNG_BYTES_MAX = 8 * 1024 * 1024;
/** The V8 of Node 24. Other versions lack some of the flags, and would print an error for them. */
const IS_V8_13 = process.versions.v8.startsWith('13.');

/** A flag that was given to `node` itself stays in force. */
export function tuneCollector(): void {
  const given = [...process.execArgv, process.env.NODE_OPTIONS].join(' ').replaceAll('_', '-');
  if (!/heap-growing-percent|external-memory/.test(given)) reduceFullCollections();
  if (!given.includes('semi-space')) boundYoungGeneration();
  if (IS_V8_13 && !/semi-space|new-space-capacity/.test(given)) freeYoungBuffersEarlier();
}

/**
 * Makes full collections less frequent. A server's heap is small compared with the buffers that pass through it, so V8
 * would run a full collection every few megabytes. The V8 of Node 24 can count buffers as part of the heap, and then
 * needs a smaller growth factor.
 */
function reduceFullCollections(): void {
  if (IS_V8_13) setFlagsFromString('--external-memory-accounted-in-global-limit');
  setFlagsFromString(`--heap-growing-percent=${IS_V8_13 ? 50 : 400}`);
}

/**
 * Large values take little of the heap, so it is their buffers that start a collection of the young generation: V8 waits
 * for four times this flag, which it reads on each allocation. With the default of 32, dead buffers add up to 128 MB of
 * fresh pages and cause full collections. Values below 8 gain nothing more.
 */
function freeYoungBuffersEarlier(): void {
  setFlagsFromString('--scavenger-max-new-space-capacity-mb=8');
}

/**
 * Caps the young generation. V8 reads its size limit only at startup but reads the growth factor on each resize, so the
 * factor is switched between 2 and 1. The young generation shrinks again when the process is idle.
 */
function boundYoungGeneration(): void {
  let mayGrow = true;
  new PerformanceObserver(() => {
    if (mayGrow === youngBytes() < YOUNG_BYTES_MAX) return;
    mayGrow = !mayGrow;
    setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  }).observe({ type: 'gc' });
}

function youngBytes(): number {
  return getHeapSpaceStatistics().find(space => space.space_name === 'new_space')?.space_size ?? 0;
}
