// Tells an application's helper processes and threads from its server. All of them inherit the preload, but only one can run
// the node.

import cluster from 'node:cluster';
import { isMainThread } from 'node:worker_threads';

/** Set for the children of a process that uses the database or listens. A launcher such as npm does neither. */
const VARIABLE = '_KONTIKI_IS_CHILD';

const isChild = !isMainThread || process.send !== undefined || VARIABLE in process.env;

/** Marks the processes that this one starts from now on. Unlike fork(), spawn() leaves no other sign. */
export function markChildren(): void {
  process.env[VARIABLE] = 'true';
}

/** Whether this is a child process, a worker thread, or a primary of node:cluster that has workers. */
export function mayBeHelper(): boolean {
  return isChild || Object.keys(cluster.workers ?? {}).length > 0;
}
