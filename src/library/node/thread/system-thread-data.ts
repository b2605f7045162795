// The data passed to a node's worker thread at startup.

import type { getDefaultResultOrder } from 'node:dns';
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
  /** The module that has started the thread, from which the thread's code looks up packages. */
  readonly moduleUrl: string;
  /** The service's order of a name's addresses, which a thread does not inherit. */
  readonly dnsOrder: ReturnType<typeof getDefaultResultOrder>;
}

/** A process warning of the thread. The service's thread emits it, because that has the listeners and the flags. */
export interface ThreadWarning {
  readonly text: string;
  readonly options: NodeJS.EmitWarningOptions;
}

// A test may replace these functions later, but only in its own thread.
const { bigint: nanoseconds } = process.hrtime;
const { now: wall } = Date;

/** The system's clocks for both threads. They use hrtime, because performance.now() has a different origin in each thread. */
export const sharedClocks: SharedClocks = {
  now: () => Number(nanoseconds()) / 1e6,
  wall,
};
