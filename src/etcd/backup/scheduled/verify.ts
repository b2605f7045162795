// Verifies a backup file in a worker thread. The reads are synchronous, and on a slow network volume they would block
// the event loop for longer than an election timeout.

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { onAbort } from '../../../base/abort.ts';
import type { Task } from './task.ts';

/** With V8's defaults, dead read buffers add 150 MB to the process before they are collected. */
const resourceLimits = { maxYoungGenerationSizeMb: 3, maxOldGenerationSizeMb: 64 };

export async function verifyBackup(path: string, { signal, progress }: Task): Promise<void> {
  const worker = startWorker(path).on('message', progress);
  const forget = onAbort(signal, () => void worker.terminate());
  const [exitCode] = await once(worker, 'exit').finally(forget);
  signal.throwIfAborted();
  if (exitCode !== 0) throw new Error(`the verification ended with exit code ${exitCode}`);
}

/** TypeScript sources need the process's preloads. In a build they would only run a second time. */
function startWorker(workerData: string): Worker {
  if (import.meta.url.endsWith('.ts'))
    return new Worker(new URL('./verify-worker.ts', import.meta.url), { workerData });
  const file = new URL('../shared/verify-worker.js', import.meta.url);
  return new Worker(file, { workerData, resourceLimits, execArgv: [], env: {} });
}
