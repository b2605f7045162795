// The interface of a node for the other modules of this package: the console, the frameworks, SQL's drivers and `kontiki run`.

import { listLocks } from '../../../shared/coordination/locks/lock-list.ts';
import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import type { Inspector } from '../observed/inspector.ts';
import type { ApplicationPort } from '../parts/application-port.ts';
import type { NodeBasics } from '../parts/part.ts';
import type { Writer } from '../transactions/writer.ts';
import type { AssembledNode } from './assemble.ts';
import { scaleDown } from './scale-down.ts';

/**
 * The parts of a node that the package's other entry points use. It is not a stable interface. The node may come from
 * another copy of the package, so its members have plain names.
 */
export interface NodeInternals {
  readonly inspector: Inspector;
  readonly applicationPort: ApplicationPort;
  /** Null unless the state machine has transactions. */
  readonly writer: Writer | null;
  /** Whether the members follow the list of peers, as with joinCluster({ dataDir }). */
  readonly followsPeers: boolean;
  /** True from the call of close() on, and after a failure. */
  readonly isClosing: boolean;
  /**
   * Begins a shutdown: no job takes another run, and the runs in progress drain together. Everything else keeps working
   * until close(). Never rejects, and may be called again.
   */
  drainJobs(): Promise<void>;
  /** Waits for a migration that has begun, until `drainMs` after drainJobs(). close() does that too. */
  awaitMigration(): Promise<void>;
  /** Starts the `drainMs` that work under locks gets. `isDefault` says that the program has not set it. */
  beginLockDrain(isDefault?: boolean): void;
  /** After beginLockDrain(), waits for the jobs and ends the elections. Otherwise it does nothing. */
  endElections(): Promise<void>;
  /** As endElections(), and then waits for the held locks. */
  finishLockDrain(): Promise<void>;
  /** Makes map(), schedules.handle() and schedules.upsert() fail, on a node that would lose their data. */
  refuseState(errorFor: (what: string) => Error): void;
  /** Lets a module that is loaded again replace the jobs that it registered before. */
  allowReloads(onReplaced: (what: string) => void): void;
}

export function inspectorOf<M extends AnyStateMachine>(
  { machine, replica, coordination, backups, monitoring, readTables }: AssembledNode<M>,
  { clock, log, failed, warn }: NodeBasics,
): Inspector {
  return {
    clock,
    log,
    warn,
    logError: failed,
    maps: machine.maps,
    appliedIndex: () => machine.applied.index,
    statuses: () => replica.statuses.all(),
    clusterReport: () => monitoring.clusterReport(),
    syncTables: timeoutMs => readTables(() => {}, { timeoutMs }),
    locks: () => listLocks(machine.locks),
    schedules: () => coordination.schedules.search,
    scheduleCount: () => machine.schedules.size,
    saveBackup: signal => backups.saveExtra(signal),
    scaleDown: keep => readTables(() => {}).then(() => scaleDown(replica, keep)),
  };
}
