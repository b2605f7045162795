// Tunes V8's collector for a server. Never for the library: its process belongs to the user.

import { setFlagsFromString } from 'node:v8';

/**
 * A server's heap is small beside the buffers that pass through it, and V8 would collect all of it after every few
 * megabytes of them. A value that was given to `node` itself stays.
 */
export function collectSeldom(): void {
  const isChosen = process.execArgv.some(flag => /^--heap[-_]growing[-_]percent/.test(flag));
  if (!isChosen) setFlagsFromString('--heap-growing-percent=400');
}
