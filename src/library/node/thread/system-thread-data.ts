// The data passed to a node's worker thread at startup.

import type { MessagePort } from 'node:worker_threads';
import type { BackupParts } from '../../../core/replica/backup-location.ts';
import type { TcpTransportOptions } from '../../../core/replica/system-transport.ts';
import type { ReplicaOptions } from '../open/open-node.ts';
import type { SharedClocks } from './shared-status.ts';

export interface ThreadOptions
  extends Omit<ReplicaOptions, 'storage' | 'transport'>,
    Omit<BackupParts, 'backupLocation'> {
  readonly directory: string;
  readonly links: TcpTransportOptions;
  /** Whether the node's logger has a warn() method. */
  readonly logsWarnings: boolean;
  /** Whether the service's thread has a backup store. */
  readonly hasBackupLocation: boolean;
}

export interface ThreadData {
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
