// The interface of a durable state machine that has migrations: sqliteMachine().

import type { StampedContext } from './command-context.ts';

/** The property of a state machine that has a schema. It is shared by all copies of the package. */
export const HAS_SCHEMA: unique symbol = Symbol.for('kontiki.schema');

export interface MachineSchema {
  readonly migrations: readonly string[];
  readonly commands: readonly string[];
  /**
   * Runs migrations after those that the state has, as atomically as a command.
   *
   * @param isNew Whether the cluster has no commands yet, so that only migrations have changed the state.
   */
  migrate(migrations: readonly string[], context: StampedContext, isNew: boolean): void;
  /** Whether the migration rebuilds tables. It then runs without other migrations. */
  isRebuild?(migration: string): boolean;
  /** Whether the command uses what only a later migration creates. It changes nothing. */
  needsMigration(command: unknown, context: StampedContext): boolean;
}
