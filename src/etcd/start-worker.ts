// Starts one of the server's worker threads, from the sources or from a build.

import { type ResourceLimits, Worker } from 'node:worker_threads';

/**
 * `name` is a TypeScript file beside the module `caller`, without its extension. A build has it in dist/shared.
 * The sources need the process's preloads, which in a build would only run a second time.
 */
export function startWorker(
  caller: string,
  name: string,
  options: { workerData?: unknown; resourceLimits?: ResourceLimits } = {},
): Worker {
  if (caller.endsWith('.ts'))
    return new Worker(new URL(`./${name}.ts`, caller), { workerData: options.workerData });
  return new Worker(new URL(`../shared/${name}.js`, caller), { ...options, execArgv: [], env: {} });
}
