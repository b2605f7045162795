// Opens a node's storage in the worker thread, and then hands the calls over to a ReplicaServer.

import type { Log } from '../../../core/base/log.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import type { ReplicaParts } from '../../../core/replica/replica.ts';
import { importPartsOf } from '../backups/import-parts.ts';
import { openReplica, type ReplicaOptions, type Surroundings } from '../open/open-node.ts';
import { backupLocationProxy, importSourceProxy } from './backup-location.ts';
import type { NodeCalls, OpeningCalls, WorkerSettings } from './calls.ts';
import { ReplicaServer } from './replica-server.ts';
import type { RpcChannel } from './rpc.ts';
import type { SharedStatus } from './shared-status.ts';

export interface WorkerParts {
  readonly rpc: RpcChannel<NodeCalls>;
  readonly status: SharedStatus;
  readonly settings: WorkerSettings;
  readonly surroundings: Surroundings;
  /** May throw, as for a certificate that can't be read. */
  kinds(): Pick<ReplicaOptions, 'storage' | 'transport'>;
}

export class ReplicaOpener implements OpeningCalls {
  /** Null before attach(). */
  server: ReplicaServer | null = null;
  readonly #parts: WorkerParts;
  readonly #cancelled = new AbortController();
  #opened: ReplicaParts | null = null;

  constructor(parts: WorkerParts) {
    this.#parts = parts;
    parts.rpc.serve(this);
  }

  async open(): Promise<void> {
    const { rpc, status, settings, surroundings, kinds } = this.#parts;
    const { logsWarnings, hasBackupLocation, isDurable, imports, ...options } = settings;
    const log: Log = (level, message) => rpc.notify('log', level, message);
    const source = imports === undefined ? undefined : importSourceProxy(rpc, imports);
    const ofMachine = {
      openMachine: () => rpc.call('openMachine'),
      makeRoom: () => rpc.call('makeRoom'),
    };
    try {
      this.#opened = await openReplica(
        {
          ...options,
          ...kinds(),
          ...importPartsOf(source, surroundings.clock, log),
          ...(isDurable && ofMachine),
          logger: logsWarnings ? { warn: (message: string) => log('warn', message) } : {},
          backupLocation: hasBackupLocation ? backupLocationProxy(rpc) : undefined,
        },
        { leaseCell: status.leaseCell, ...surroundings, signal: this.#cancelled.signal },
        log,
      );
    } catch (error) {
      throw startError(error);
    }
  }

  cancelOpen(): void {
    this.#cancelled.abort();
  }

  attach(): void {
    const { rpc, status, settings, surroundings } = this.#parts;
    // In development, a failure should end the test at once.
    const parts = { ...this.#opened!, stalls: !surroundings.devChecks };
    const { createCalendar } = surroundings;
    this.server = new ReplicaServer(rpc, status, parts, createCalendar, settings.isDurable);
  }

  async discard(): Promise<void> {
    await this.#opened?.store.close();
  }
}
