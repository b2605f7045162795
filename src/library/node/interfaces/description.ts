// The facts that a node needs about a state machine besides its public interface. The built-in machines declare them
// under symbols, which all copies of the package share. This is the only place that reads those.

import type { TypeList } from '../formats/table-commands.ts';
import { NEEDS_STAMPS } from './command-context.ts';
import type { WarningMachine } from './durable-state-machine.ts';
import { FORMAT_FROM, SQL_USAGE, type SqlUsage, WARN_WITH } from './durable-state-machine.ts';
import type { ImportSource } from './import-source.ts';
import { IMPORT_SOURCE } from './import-source.ts';
import type { MachineSchema } from './machine-schema.ts';
import { HAS_SCHEMA } from './machine-schema.ts';
import { isDropped, isNoMachine } from './no-machine.ts';
import { REPLAYABLE, type Replayable } from './replayable.ts';
import type { AnyStateMachine, Versioned } from './state-machine.ts';
import type { StateScanner } from './state-scanner.ts';
import { SCANNER } from './state-scanner.ts';
import { COMMANDS, INITIAL_STATE, MIGRATES, TYPES } from './state-shape.ts';
import type { TransactionEngine } from './transaction-engine.ts';
import { TRANSACTION_ENGINE } from './transaction-engine.ts';

export interface MachineDescription {
  /** The node was created without `machine`, or with droppedMachine(). */
  readonly isAbsent: boolean;
  /** It discards the state and the commands of an earlier state machine. */
  readonly isDropped: boolean;
  readonly sqlUsage: SqlUsage | null;
  /** Its commands are proposed with a time and a random seed. */
  readonly needsStamps: boolean;
  readonly scanner: StateScanner | null;
  readonly types: TypeList;
  /** The lowest version that is known to read its snapshots. */
  readonly readableFrom: number;
  /** Set for an objectMachine(). */
  readonly object: ObjectParts | null;
  /** Set for a sqliteMachine(). */
  readonly schema: MachineSchema | undefined;
  /** Set for a sqliteDatabase(). */
  readonly engine: TransactionEngine | undefined;
  readonly replayable: Replayable | undefined;
  readonly importSource: ImportSource | undefined;
  /** Gives the machine the node's function for warnings. */
  warnWith(warn: (text: string) => void): void;
  /** Gives the machine a function for the cluster format of its applied state. */
  formatFrom(format: () => number): void;
}

export interface ObjectParts {
  /** Returns a new copy each time. */
  readonly initialState: () => unknown;
  readonly commands: object;
  readonly migrates: boolean;
}

interface Declarations extends WarningMachine, Versioned<never> {
  readonly apply?: { readonly [TYPES]?: readonly string[] };
  readonly [MIGRATES]?: boolean;
  readonly [SCANNER]?: StateScanner;
  readonly [INITIAL_STATE]?: () => unknown;
  readonly [COMMANDS]?: object;
  readonly [HAS_SCHEMA]?: MachineSchema;
  readonly [TRANSACTION_ENGINE]?: TransactionEngine;
  readonly [IMPORT_SOURCE]?: ImportSource;
  readonly [REPLAYABLE]?: Replayable;
  readonly [SQL_USAGE]?: SqlUsage;
  [FORMAT_FROM]?(format: () => number): void;
}

/** The source text of the commands. It misses the functions and constants that they use. */
export function sourceOf(machine: AnyStateMachine): string {
  const { [COMMANDS]: commands } = machine as Declarations;
  return `${Object.entries(commands ?? [machine.constructor, machine.apply])}`;
}

export function describeMachine(machine: object): MachineDescription {
  const declared: Declarations = machine;
  const { [INITIAL_STATE]: initialState, [COMMANDS]: commands } = declared;
  const { [MIGRATES]: migrates = true, commandVersion = 1 } = declared;
  return {
    types: isNoMachine(machine) ? [] : (declared.apply?.[TYPES] ?? null),
    // An objectMachine() without migrate() takes the previous version's state as it is, so they have one shape.
    readableFrom: declared.snapshotReadableFrom ?? Math.max(1, commandVersion - (migrates ? 0 : 1)),
    isAbsent: isNoMachine(machine),
    isDropped: isDropped(machine),
    needsStamps: NEEDS_STAMPS in machine,
    sqlUsage: declared[SQL_USAGE] ?? null,
    scanner: declared[SCANNER] ?? null,
    object: initialState && commands ? { initialState, commands, migrates } : null,
    schema: declared[HAS_SCHEMA],
    engine: declared[TRANSACTION_ENGINE],
    replayable: declared[REPLAYABLE],
    importSource: declared[IMPORT_SOURCE],
    warnWith: warn => declared[WARN_WITH]?.(warn),
    formatFrom: format => declared[FORMAT_FROM]?.(format),
  };
}
