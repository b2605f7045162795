// A durable state machine made of migrations and one function for each command.

import { types } from 'node:util';
import { checkNames, invalid, wrongValue } from '../../../core/base/check-options.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import { isPromise, RefusedError, show } from '../../node/formats/reply.ts';
import {
  type CommandContext,
  commandContext,
  NEEDS_STAMPS,
  type StampedContext,
} from '../../node/interfaces/command-context.ts';
import type { DurableStateMachine } from '../../node/interfaces/durable-state-machine.ts';
import { HAS_SCHEMA, type MachineSchema } from '../../node/interfaces/machine-schema.ts';
import type { Versioned } from '../../node/interfaces/state-machine.ts';
import { typeOf } from '../../node/interfaces/state-machine.ts';
import {
  type CommandsOf,
  checkFunctions,
  type ReturnOf,
} from '../../node/machine/object-machine.ts';
import { migrationBytes, STEP_BYTES_MAX } from '../../node/tables/schema-table.ts';
import type { Database } from '../database.ts';
import { firstOrphanIn, orphansError } from '../engine/foreign-keys.ts';
import type { FunctionContext } from '../engine/functions.ts';
import { resultCodeOf, SQLITE_ERROR, sqlite } from '../native.ts';
import { excerptOf } from '../sql/excerpt.ts';
import { isRebuild, kindOf, statementsOf } from '../sql/statements.ts';
import { BaseMachine } from './base-machine.ts';
import { DeletedParents } from './deleted-parents.ts';
import { OpenDatabase } from './open-database.ts';

export interface SqliteContext extends CommandContext {
  /** The number of migrations that the database has. In a rolling update it is below that of the new program. */
  readonly schemaVersion: number;
}

/** The functions of the commands, by their `type`. Each gets the database, its command and the context. */
export type SqliteHandlers = Record<
  string,
  (db: Database, command: never, context: SqliteContext) => unknown
>;

export interface SqliteMachineOptions<Handlers>
  extends Omit<Versioned<{ readonly type: string }>, 'snapshotReadableFrom'> {
  /** SQL scripts that build the schema, in order. Each runs once, when all nodes have it. Only add to the end. */
  readonly migrations: readonly string[];
  /** One synchronous function for each type of command. Each is a transaction, and a throw rolls it back. */
  readonly commands: Handlers;
}

export interface SqliteMachine<Handlers>
  extends DurableStateMachine<CommandsOf<Handlers>, ReturnOf<Handlers[keyof Handlers]>> {
  /** The database for read() and localRead(). It can't write. */
  readonly db: Database;
  /** The number of migrations that the database has. */
  readonly schemaVersion: number;
}

/**
 * Creates a state machine for one node, with its state in SQLite. `propose({ type: 'book', seat })` calls
 * `commands.book(db, command, context)` on every node, and resolves to its result.
 */
export function sqliteMachine<Handlers extends SqliteHandlers>(
  options: SqliteMachineOptions<Handlers>,
): SqliteMachine<Handlers> {
  checkNames(options, ['migrations', 'commands', 'commandVersion', 'versionOf']);
  const { migrations, commands, versionOf = () => 1 } = options;
  checkFunctions(commands, { versionOf });
  if (!Array.isArray(migrations) || migrations.some(sql => typeof sql !== 'string'))
    throw wrongValue('migrations', migrations, 'an array of SQL scripts');
  sqlite();
  return new Machine({ ...options, migrations: [...migrations] }) as SqliteMachine<Handlers>;
}

class Machine extends BaseMachine<{ readonly type: string }> {
  readonly [NEEDS_STAMPS] = true;
  readonly [HAS_SCHEMA]: MachineSchema;
  readonly commandVersion: number;
  /** The migrations decide which program can read a database. */
  readonly snapshotReadableFrom = 1;
  protected readonly name = 'sqliteMachine()';
  protected readonly rules: BaseMachine<never>['rules'] = {
    hasDrafts: false,
    explain: (...failure) => this.#explain(...failure),
  };
  readonly #options: SqliteMachineOptions<SqliteHandlers>;
  /** An empty database with all migrations. */
  readonly #latest = new OpenDatabase(null, {
    hasDrafts: false,
    explain: () => null,
    failed() {},
    warn() {},
  });

  constructor(options: SqliteMachineOptions<SqliteHandlers>) {
    super();
    const { migrations, commands, commandVersion = 1 } = options;
    this.#options = options;
    this.commandVersion = commandVersion;
    this[HAS_SCHEMA] = {
      migrations,
      commands: Object.keys(commands),
      isRebuild,
      migrate: (scripts, context, isNew) => {
        // A new cluster repeats a history that can't be changed any more, and has no rows of users yet.
        const isGuarded = context.stamp?.format !== undefined && !isNew;
        migrate(this.database, scripts, context, isGuarded);
      },
      needsMigration: (command, context) => this.#needsMigration(command, context),
    };
    for (const script of migrations) tryMigration(this.#latest, script);
  }

  get schemaVersion(): number {
    return this.database.schemaVersion;
  }

  /** Also keeps unknown commands out of the log: a node can't apply one that its program has dropped. */
  versionOf(command: { readonly type: string }): number {
    const { commands, versionOf } = this.#options;
    if (this.#handlerOf(command) !== undefined) return versionOf?.(command) ?? 1;
    const message = `there is no command of the type ${show(typeOf(command))}. The types are ${Object.keys(commands).join(', ')}.`;
    throw new RefusedError({ name: 'Error', message, details: {} });
  }

  apply(command: { readonly type: string }, context: StampedContext): unknown {
    const database = this.database;
    const handler = this.#handlerOf(command);
    if (handler === undefined) {
      const text = `the command at index ${context.index} has the type ${show(command.type)}, which this program lacks. No data is lost: start a version of the application that has it.`;
      throw new KontikiError('VERSION_AHEAD', 'unknown', text);
    }
    const own = contextOf(context, database.schemaVersion);
    return database.command(own, () =>
      synchronous(handler(database.writable, command as never, own)),
    );
  }

  #handlerOf(command: unknown): SqliteHandlers[string] | undefined {
    const { commands } = this.#options;
    const type = typeOf(command);
    const isKnown = typeof type === 'string' && Object.hasOwn(commands, type);
    return isKnown ? commands[type]!.bind(commands) : undefined;
  }

  #needsMigration(command: unknown, context: StampedContext): boolean {
    const database = this.database;
    if (database.schemaVersion >= this.#options.migrations.length) return false;
    const own = contextOf(context, database.schemaVersion);
    try {
      database.tryOut(own, () =>
        synchronous(this.#handlerOf(command)?.(database.writable, command as never, own)),
      );
      return false;
    } catch (error) {
      return error instanceof KontikiError && error.code === 'VERSION_AHEAD';
    }
  }

  /** Nodes with the older program would not get this error, so it must not count as a refusal. */
  #explain(sql: string, cause: unknown, context: FunctionContext | null): KontikiError | null {
    const { schemaVersion } = this.database;
    const isEarly = schemaVersion < this.#options.migrations.length;
    const isOfCommand = context === null || 'schemaVersion' in context;
    if (!isEarly || !isOfCommand || resultCodeOf(cause) !== SQLITE_ERROR) return null;
    if (!this.#latest.storage.writer.compiles(sql) || this.database.storage.writer.compiles(sql))
      return null;
    const what = `needs a migration after number ${schemaVersion}, which the cluster has not applied yet (${messageOf(cause)})`;
    const text =
      context === null
        ? `the query ${what}.`
        : `the command at index ${(context as SqliteContext).index} ${what}. No data is lost: start the previous version of the application. In the new one, let this command check context.schemaVersion, or give it a new type.`;
    return new KontikiError('VERSION_AHEAD', context ? 'unknown' : 'not-applied', text, { cause });
  }
}

const ANY_CONTEXT: StampedContext = { index: 1, term: 1, stamp: { time: 0, seed: 0 } };

/** Never calls then() of an ORM's query, which would run it. */
function synchronous(result: unknown): unknown {
  if (!isPromise(result)) return result;
  // An unhandled rejection would end the process.
  if (types.isPromise(result)) result.catch(() => {});
  throw new TypeError(
    'the command returned a promise or a query that has not run, but must be synchronous. End the query with run(), get() or all()',
  );
}

function contextOf(context: StampedContext, schemaVersion: number): SqliteContext {
  return Object.assign(commandContext(context), { schemaVersion });
}

function migrate(
  database: OpenDatabase,
  scripts: readonly string[],
  context: StampedContext,
  isGuarded: boolean,
): void {
  const from = database.schemaVersion;
  const own = commandContext(context);
  // A rebuild is the only migration of its step.
  const rebuilds = scripts.length === 1 && isRebuild(scripts[0]!);
  const run = () => {
    for (const [i, sql] of scripts.entries()) {
      try {
        if (rebuilds) rebuild(database, sql, own, isGuarded);
        else database.writable.exec(sql);
      } catch (cause) {
        const why = messageOf(cause).replace(/\.$/, '');
        throw new Error(`migration ${from + i + 1} fails: ${why}`, { cause });
      }
    }
    database.setSchemaVersion(from + scripts.length);
  };
  database.command(own, run, rebuilds);
}

/** The node has turned foreign keys off and begun a transaction, so the script's own statements for that are left out. */
function rebuild(
  database: OpenDatabase,
  script: string,
  context: FunctionContext,
  isGuarded: boolean,
): void {
  const ownKinds = ['boundary', 'keysOff', 'keysOn', 'deferKeys', 'endDeferral'];
  const deleted = isGuarded ? new DeletedParents() : null;
  for (const sql of statementsOf(script).filter(one => !ownKinds.includes(kindOf(one)))) {
    const run = () => database.writable.exec(sql);
    if (deleted === null) run();
    else database.statement(context, connection => deleted.run(connection, sql, run));
  }
  const takenOver = deleted && database.statement(context, writer => deleted.finish(writer));
  const orphan = database.statement(context, firstOrphanIn);
  if (orphan !== undefined) throw orphansError(orphan.table, orphan.parent);
  if (takenOver) throw takenOver;
}

/** Runs the next migration on an empty database, so that a mistake shows before the node starts. */
function tryMigration(database: OpenDatabase, script: string): void {
  const bytes = migrationBytes(script);
  if (bytes > STEP_BYTES_MAX)
    throw invalid(
      `migration ${database.schemaVersion + 1} has ${bytes} bytes, but the limit is ${STEP_BYTES_MAX}. Split it, or bring existing data in with sqliteDatabase({ importFrom }).`,
    );
  try {
    migrate(database, [script], ANY_CONTEXT, false);
    database.endBatch(new Map());
  } catch (error) {
    const [statement] = statementsOf(database.storage.writer.unfinishedScript ?? '');
    const place = statement === undefined ? '' : ` It stops at ${excerptOf(statement)}.`;
    const hint = /would delete or change/.test(messageOf(error))
      ? ' Or begin the migration with PRAGMA foreign_keys = OFF.'
      : '';
    throw invalid(`${messageOf(error)}.${hint}${place}`);
  }
}
