// The data passed to a node's worker thread at startup.

import type { MessagePort } from 'node:worker_threads';
import type { TcpTransportOptions } from '../../../core/replica/system-transport.ts';
import type { WorkerSettings } from './calls.ts';
import type { SharedClocks } from './shared-status.ts';

export interface ThreadOptions {
  readonly settings: WorkerSettings;
  readonly directory: string;
  readonly links: TcpTransportOptions;
  /** The recipe of the NamedMembers, for a node of joinCluster(). */
  readonly named: unknown;
}

export interface ThreadData {
  /** Tells this data from that of the service's own workers. */
  readonly isKontikiThread: true;
  readonly options: ThreadOptions;
  /** The memory of the SharedStatus. */
  readonly memory: SharedArrayBuffer;
  /** The port for synchronous queries, during which the calling thread blocks. */
  readonly queries: MessagePort;
}

/** Uses hrtime, because performance.now() has a different origin in each thread. */
export const sharedClocks: SharedClocks = {
  now: () => Number(process.hrtime.bigint()) / 1e6,
  wall: () => Date.now(),
};
