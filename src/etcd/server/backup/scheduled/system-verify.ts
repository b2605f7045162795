// Reads backup files in a worker thread. The reads are synchronous, and on a slow network volume they would block
// the event loop for longer than an election timeout.

import { once } from 'node:events';
import { onAbort } from '../../../../core/base/abort.ts';
import { startWorker } from '../../system/start-worker.ts';
import type { Task } from './task.ts';
import type { LineageResult } from './verify.ts';

/** With V8's defaults, dead read buffers add 150 MB to the process before they are collected. */
const resourceLimits = { maxYoungGenerationSizeMb: 3, maxOldGenerationSizeMb: 64 };

export function verifyBackup(path: string, { signal, progress }: Task): Promise<void> {
  return runWorker(path, signal, progress);
}

export async function readLineages(
  paths: readonly string[],
  signal: AbortSignal,
): Promise<LineageResult[]> {
  const results: LineageResult[] = [];
  if (paths.length > 0) await runWorker<LineageResult>(paths, signal, one => results.push(one));
  return results;
}

async function runWorker<T>(
  workerData: unknown,
  signal: AbortSignal,
  onMessage: (value: T) => void,
): Promise<void> {
  const options = { workerData, resourceLimits };
  const worker = startWorker(import.meta.url, 'verify-worker', options).on('message', onMessage);
  const forget = onAbort(signal, () => void worker.terminate());
  const [exitCode] = await once(worker, 'exit').finally(forget);
  signal.throwIfAborted();
  if (exitCode !== 0) throw new Error(`the verification ended with exit code ${exitCode}`);
}
