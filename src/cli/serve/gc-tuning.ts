// Tunes V8's garbage collector for the server and for `kontiki run`. The library never does this, because the process belongs to the user.

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * The young generation stops growing at this size, for both halves. Loading the code may have taken it to 16 MB already.
 * Node 24 would take 128 MB, and dead buffers stay until that is full.
 */
const YOUNG_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Makes full collections less frequent. A server's heap is small compared with the buffers that pass through it, so V8
 * would run a full collection every few megabytes.
 */
const GROW_FIVEFOLD = ['--heap-growing-percent=400'];
/** From Node 24 on, V8 can count buffers as part of the heap, and then needs a smaller growth factor. */
const GROW_BY_HALF = ['--external-memory-accounted-in-global-limit', '--heap-growing-percent=50'];
/** From Node 25 on, buffers have a separate factor. */
const GROW_BUFFERS_BY_HALF = '--external-memory-max-growing-factor=1.5';
/**
 * Large values take little of the heap, so it is their buffers that start a collection of the young generation: V8 waits
 * for four times this flag, which it reads on each allocation. With the default of 32, dead buffers add up to 128 MB of
 * fresh pages and cause full collections. Values below 8 gain nothing more. Only Node 24 has the flag.
 */
const FREE_YOUNG_BUFFERS = '--scavenger-max-new-space-capacity-mb=8';

/** The flags for full and for young collections, by the version of V8. */
const FLAGS: Readonly<Record<string, { readonly full: string[]; readonly young?: string[] }>> = {
  '11.3': { full: GROW_FIVEFOLD }, // Node 20
  '11.8': { full: GROW_FIVEFOLD }, // Node 21
  '12.4': { full: GROW_FIVEFOLD }, // Node 22
  '12.9': { full: GROW_FIVEFOLD }, // Node 23
  '13.6': { full: GROW_BY_HALF, young: [FREE_YOUNG_BUFFERS] }, // Node 24
  '14.1': { full: [...GROW_BY_HALF, GROW_BUFFERS_BY_HALF] }, // Node 25
  '14.6': { full: [...GROW_BY_HALF, GROW_BUFFERS_BY_HALF] }, // Node 26
};

interface Tuning {
  readonly flags: readonly string[];
  readonly boundsYoungGeneration: boolean;
}

export function tuneCollector(): void {
  const nodeOptions = [...process.execArgv, process.env.NODE_OPTIONS].join(' ');
  const { flags, boundsYoungGeneration } = tuningFor(process.versions.v8, nodeOptions);
  for (const flag of flags) setFlagsFromString(flag);
  if (boundsYoungGeneration) boundYoungGeneration();
}

/**
 * A flag that was given to `node` itself stays in force. An unknown V8 keeps its defaults, because any release may
 * remove a flag or change its meaning, and V8 prints an error for a flag that it lacks.
 */
export function tuningFor(v8Version: string, nodeOptions: string): Tuning {
  const known = FLAGS[v8Version.split('.', 2).join('.')];
  if (known === undefined) return { flags: [], boundsYoungGeneration: false };
  const given = nodeOptions.replaceAll('_', '-');
  const full = /heap-growing-percent|external-memory/.test(given) ? [] : known.full;
  const young = /semi-space|new-space-capacity/.test(given) ? [] : (known.young ?? []);
  return { flags: [...full, ...young], boundsYoungGeneration: !given.includes('semi-space') };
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
