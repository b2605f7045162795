// Tunes V8's collector for a server. Never for the library: its process belongs to the user.

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/** Both halves of the young generation. Node 24 would take 128 MB, and dead buffers stay until that is full. */
const YOUNG_BYTES_MAX = 8 * 1024 * 1024;

/** A flag that was given to `node` itself stays in force. */
export function tuneCollector(): void {
  const given = [...process.execArgv, process.env.NODE_OPTIONS].join(' ').replaceAll('_', '-');
  if (!/heap-growing-percent|external-memory/.test(given)) collectSeldom();
  if (!given.includes('semi-space')) boundYoungGeneration();
}

/**
 * A server's heap is small beside the buffers that pass through it, and V8 would collect all of it after every few
 * megabytes of them. The V8 of Node 24 can count buffers as part of the heap, and then needs less room.
 */
function collectSeldom(): void {
  const countsBuffers = process.versions.v8.startsWith('13.');
  if (countsBuffers) setFlagsFromString('--external-memory-accounted-in-global-limit');
  setFlagsFromString(`--heap-growing-percent=${countsBuffers ? 100 : 400}`);
}

/** V8 reads its bound only at the start of the process, but its factor of growth each time. It shrinks at rest. */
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
