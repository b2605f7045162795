// Starts one of the server's worker threads, from the sources or from a build.

import { type ResourceLimits, Worker } from 'node:worker_threads';
import { hasPermissionModel } from '../../../core/base/system-permissions.ts';

/**
 * Starts a worker thread. `name` is a TypeScript file beside the module `caller`, without its extension. A build has it in
 * dist/shared. A built worker does not inherit the process's preloads, which would only run a second time, unless it has to
 * inherit the flags of the permission model.
 */
export function startWorker(
  caller: string,
  name: string,
  options: { workerData?: unknown; resourceLimits?: ResourceLimits } = {},
): Worker {
  if (caller.endsWith('.ts'))
    return new Worker(new URL(`./${name}.ts`, caller), { workerData: options.workerData });
  const withoutPreloads = hasPermissionModel() ? {} : { execArgv: [], env: {} };
  return new Worker(new URL(`../shared/${name}.js`, caller), { ...options, ...withoutPreloads });
}
