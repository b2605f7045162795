// The interface of a state machine whose log can be replayed without the user's program: sqliteDatabase().

import type { DurableStateMachine } from './durable-state-machine.ts';

/** The property of such a machine. It is shared by all copies of the package. */
export const REPLAYABLE: unique symbol = Symbol.for('kontiki.replayable');

export interface LoggedTransaction {
  /** The clock of its node when it began. */
  readonly time: number;
  readonly steps: readonly (readonly [sql: string, parameters: unknown, rows: number])[];
}

export interface Replayable {
  /** The name and version of the database engine. */
  readonly engine: string;
  unpack(writes: unknown): readonly LoggedTransaction[];
  /** The writes of the first `count` transactions. */
  first(writes: unknown, count: number): unknown;
  /** A second machine, with a directory that does not exist yet; null for one in memory. */
  temporary(): {
    readonly machine: DurableStateMachine<never, unknown>;
    readonly directory: string | null;
    remove(): Promise<void>;
  };
  /** Returns the reason why no cluster may begin with the backup that a temporary machine has restored, or null. */
  readonly refusalOf?:
    | ((restored: DurableStateMachine<never, unknown>) => string | null)
    | undefined;
}
