// What a node's thread gets when it is started.

import type { MessagePort } from 'node:worker_threads';
import type { TcpTransportOptions } from '../replica/system-transport.ts';
import type { ReplicaOptions } from './open-node.ts';
import type { SharedClocks } from './thread/shared-status.ts';

export interface ThreadOptions extends Omit<ReplicaOptions, 'storage' | 'transport'> {
  readonly directory: string;
  readonly links: TcpTransportOptions;
  /** The node has a logger that takes warnings. */
  readonly logsWarnings: boolean;
}

export interface ThreadData {
  readonly options: ThreadOptions;
  /** The memory of the SharedStatus. */
  readonly memory: SharedArrayBuffer;
  /** Answers questions while the calling thread is blocked. */
  readonly questions: MessagePort;
}

/** performance.now() begins again in each thread. */
export const sharedClocks: SharedClocks = {
  now: () => Number(process.hrtime.bigint()) / 1e6,
  wall: () => Date.now(),
};
