// Tunes V8's garbage collector for the server and for `kontiki run`. The library never does this, because the process belongs to the user.

import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * The young generation stops growing at this size, for both halves. Loading the code may have taken it to 16 MB already.
 * V8 would take up to 128 MB, and dead buffers stay until that is full.
 */
const YOUNG_BYTES_MAX = 8 * 1024 * 1024;

/**
 * The flags for full collections, by the version of V8. A server's heap is small compared with the buffers that pass
 * through it, so V8 would run a full collection every few megabytes. These flags count buffers as part of the heap, and
 * let both grow by the given percentage.
 */
const FLAGS: Readonly<Record<string, (percent: number) => readonly string[]>> = {
  // Node 26
  '14.6': percent => [
    '--external-memory-accounted-in-global-limit',
    `--heap-growing-percent=${percent}`,
    `--external-memory-max-growing-factor=${1 + percent / 100}`,
  ],
};

interface Tuning {
  readonly flags: readonly string[];
  readonly boundsYoungGeneration: boolean;
}

export function tuneCollector(growthPercent = 50): void {
  const nodeOptions = [...process.execArgv, process.env.NODE_OPTIONS].join(' ');
  const tuning = tuningFor(process.versions.v8, nodeOptions, growthPercent);
  for (const flag of tuning.flags) setFlagsFromString(flag);
  if (tuning.boundsYoungGeneration) boundYoungGeneration();
}

/**
 * The V8 flags to set for this version. A flag that was given to `node` itself stays in force. An unknown V8 keeps its
 * defaults, because any release may remove a flag or change its meaning, and V8 prints an error for a flag that it lacks.
 */
export function tuningFor(v8Version: string, nodeOptions: string, growthPercent: number): Tuning {
  const known = FLAGS[v8Version.split('.', 2).join('.')];
  if (known === undefined) return { flags: [], boundsYoungGeneration: false };
  const given = nodeOptions.replaceAll('_', '-');
  const flags = /heap-growing-percent|external-memory/.test(given) ? [] : known(growthPercent);
  return { flags, boundsYoungGeneration: !given.includes('semi-space') };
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
