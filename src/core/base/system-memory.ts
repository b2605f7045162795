// The memory that this process uses, and may use.

import { totalmem } from 'node:os';
import type { ProcessStatus } from './member-status.ts';

export type ProcessFacts = Pick<ProcessStatus, 'uptimeMs' | 'memoryBytes' | 'memoryLimitBytes'>;

/** The limit of the container or systemd unit; null without one. */
export function memoryLimitBytes(): number | null {
  // Without a limit, Node returns 0, undefined or a huge number, depending on its release.
  const limit = process.constrainedMemory();
  return limit > 0 && limit < totalmem() ? limit : null;
}

let lastResidentBytes = 0;

/**
 * The resident memory of this process. On Linux the call opens a file. A process without a free descriptor reports the last
 * value.
 */
export function residentBytes(): number {
  try {
    lastResidentBytes = process.memoryUsage.rss();
  } catch {}
  return lastResidentBytes;
}

export function processFacts(): ProcessFacts {
  return {
    uptimeMs: Math.round(1000 * process.uptime()),
    memoryBytes: residentBytes(),
    memoryLimitBytes: memoryLimitBytes(),
  };
}
