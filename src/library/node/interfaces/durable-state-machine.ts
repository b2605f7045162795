// The interface that a user implements to keep a node's state on disk.

import { invalid } from '../../../core/base/check-options.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import type { StatementCost } from '../../../core/base/member-status.ts';
import type { ApplyContext, StateMachineInParts } from './state-machine.ts';

/** Shared by all copies of the package, unlike the class. */
const IS_DURABLE = Symbol.for('kontiki.isDurable');

/** @internal The method by which a machine gets the node's function for warnings. */
export const WARN_WITH: unique symbol = Symbol.for('kontiki.warnWith');

/** @internal A state machine that can take the node's function for warnings. */
export interface WarningMachine {
  [WARN_WITH]?(warn: (text: string) => void): void;
}

/** @internal The method by which a machine gets a function for the cluster format of its applied state. */
export const FORMAT_FROM: unique symbol = Symbol.for('kontiki.formatFrom');
/** The property with a machine's SqlUsage. */
export const SQL_USAGE: unique symbol = Symbol.for('kontiki.sqlUsage');

export interface SqlUsage {
  statements(): readonly StatementCost[];
  statementSeconds(): number;
  databaseBytes(): number;
}

/** Values that a node stores in a durable state machine, by name. Null deletes one. */
export type RecordChanges = ReadonlyMap<string, Uint8Array | null>;

/**
 * The base class of a state machine that keeps its state on disk, such as sqliteMachine(). It also stores the node's *records*: opaque
 * values with the applied index, sessions, locks, maps and schedules. A restart therefore replays only the commands that
 * the disk lacks. Test an implementation with checkDurableMachine().
 *
 * If a method throws a KontikiError with a `STORAGE_*` code, or an error with `syscall`, this node stops.
 */
export abstract class DurableStateMachine<Command, Result>
  implements StateMachineInParts<Command, Result, never>
{
  /**
   * Opens or creates the state in this directory, and resolves to all records. `directory` may not exist yet. It is null
   * in devCluster() and testCluster() without files: keep an empty state in memory then, and do no real I/O.
   *
   * @param onFailure Stops the node. Call it if a read or background work finds that the disk has failed.
   */
  abstract open(
    directory: string | null,
    onFailure: (error: unknown) => void,
  ): Promise<ReadonlyMap<string, Uint8Array>>;

  /** As in StateMachine, but atomic: a command that throws any error must have changed nothing. */
  abstract apply(command: Command, context: ApplyContext): Result;

  /**
   * Ends a batch of commands, in the turn of the event loop in which it began. The commands and the records reach the disk
   * together or not at all. A crash may lose the newest batches, but none that flush() has covered.
   */
  abstract commit(records: RecordChanges): void;

  /** Resolves when all batches so far would survive a power loss. The node then deletes their log entries. */
  abstract flush(): Promise<void>;

  /**
   * Returns the state as of this call, for a follower or a backup. It is read later, while apply() continues. Throw a
   * KontikiError `INVALID_STATE` if that is impossible for now, for example for lack of room.
   */
  abstract exportState(): AsyncIterable<Uint8Array>;

  /**
   * Durably replaces the state with an exported one, which may come in other pieces, and all records with these. Reads
   * see the old state until then, and it stays if the iterator throws. A crash leaves the old, the new or an empty state.
   */
  abstract importState(
    bytes: AsyncIterable<Uint8Array>,
    records: ReadonlyMap<string, Uint8Array>,
  ): Promise<void>;

  /** Discards a batch that was not committed, and releases the files. */
  abstract close(): Promise<void>;

  /** While this is a promise, the node begins no batch. For maintenance, or while the disk is behind. */
  get paused(): Promise<void> | null {
    return null;
  }

  /** A node never calls this or restoreParts(). They exist so that every durable machine is an AnyStateMachine. */
  snapshotParts(): Iterable<never> {
    throw notInMemoryError();
  }

  restoreParts(): Promise<void> {
    return Promise.reject(notInMemoryError());
  }
}

Object.defineProperty(DurableStateMachine.prototype, IS_DURABLE, { value: true });

export function isDurable(machine: unknown): machine is DurableStateMachine<never, unknown> {
  return IS_DURABLE in Object(machine);
}

export function notInMemoryError(): KontikiError {
  return invalid(
    'this state machine keeps its state on disk. Test it with checkDurableMachine() and testCluster().',
  );
}
