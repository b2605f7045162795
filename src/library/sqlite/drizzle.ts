/**
 * Drizzle ORM on a sqliteDatabase().
 *
 * @module kontiki/drizzle
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type {
  DrizzleConfig,
  ExtractTablesWithRelations,
  RelationalSchemaConfig,
  TablesRelationalConfig,
} from 'drizzle-orm';
import * as orm from 'drizzle-orm';
import { type MigrationConfig, type MigrationMeta, readMigrationFiles } from 'drizzle-orm/migrator';
import type {
  BaseSQLiteDatabase,
  SQLiteAsyncDialect,
  SQLiteTransaction,
  SQLiteTransactionConfig,
} from 'drizzle-orm/sqlite-core';
import * as core from 'drizzle-orm/sqlite-core';
import {
  type AsyncRemoteCallback,
  SQLiteRemoteSession,
  type SQLiteRemoteSessionOptions,
} from 'drizzle-orm/sqlite-proxy';
import { invalid } from '../../core/base/check-options.ts';
import { isPromise } from '../node/formats/reply.ts';
import { LONG_HOLD_MS, type TransactionOptions } from '../node/transactions/request.ts';
import { type Client, TransactionClient } from './drivers/client.ts';
import { clientOf } from './drivers/node-client.ts';
import type { RunResult, SqlClient, SqlSource } from './drivers/sql-client.ts';
import { queryOf } from './engine/query.ts';
import { scriptIn } from './sql/encoding.ts';
import { isRebuild, statementsOf, withoutBoundaries } from './sql/statements.ts';
import { quoted } from './sql/tokens.ts';

// Named imports of what Drizzle 1.0 has removed would fail before this check.
if (!('extractTablesRelationalConfig' in orm && 'BaseSQLiteDatabase' in core))
  throw invalid(
    'kontiki/drizzle needs drizzle-orm 0.x. With any version, use drizzle({ client: libsqlClient(node) }) of drizzle-orm/libsql (docs/guide/sqlite.md).',
  );

type Tables = Record<string, unknown>;

export interface KontikiDrizzle<UserTables extends Tables = Record<string, never>>
  extends BaseSQLiteDatabase<'async', RunResult, UserTables> {
  /** The same database, for plain SQL. */
  readonly $client: SqlClient;
  /** Every transaction behaves as `immediate`. */
  transaction<T>(
    callback: (
      transaction: SQLiteTransaction<
        'async',
        RunResult,
        UserTables,
        ExtractTablesWithRelations<UserTables>
      >,
    ) => Promise<T>,
    options?: SQLiteTransactionConfig & TransactionOptions,
  ): Promise<T>;
}

/**
 * @param source A node or a devCluster(), or a client such as reports(node).
 * @deprecated Use `drizzle({ client: libsqlClient(node) })` of drizzle-orm/libsql. This driver keeps working.
 */
export function drizzle<UserTables extends Tables = Record<string, never>>(
  source: SqlSource | SqlClient,
  config: DrizzleConfig<UserTables> = {},
): KontikiDrizzle<UserTables> {
  const { schema: fullSchema, casing, cache } = config;
  const logger = config.logger === true ? new orm.DefaultLogger() : config.logger;
  const tables =
    fullSchema && orm.extractTablesRelationalConfig(fullSchema, orm.createTableRelationsHelpers);
  const setup: Setup = {
    dialect: new core.SQLiteAsyncDialect(casing && { casing }),
    schema: tables && { fullSchema, schema: tables.tables, tableNamesMap: tables.tableNamesMap },
    options: { ...(logger && { logger }), ...(cache && { cache }) },
  };
  const client = clientOf(source);
  const db = new core.BaseSQLiteDatabase(
    'async',
    setup.dialect,
    new Session(client, setup),
    setup.schema,
  );
  if (cache) db.$cache = { invalidate: cache.onMutate.bind(cache) };
  return Object.assign(db, { $client: client }) as unknown as KontikiDrizzle<UserTables>;
}

/**
 * Runs the new migrations of drizzle-kit's folder. All nodes may call it at once. It first waits until the node has joined
 * its cluster. `holdMs` limits the time of the migrations, and defaults to a minute.
 *
 * @deprecated Use `migrate()` of drizzle-orm/libsql/migrator within withMigrationLock(). This one keeps working.
 */
export async function migrate(
  db: { readonly $client: SqlClient },
  config: MigrationConfig & Pick<TransactionOptions, 'holdMs'>,
): Promise<void> {
  if (db?.$client === undefined) throw invalid('migrate() needs what drizzle(node) returns.');
  const { migrationsTable = '__drizzle_migrations', holdMs = LONG_HOLD_MS } = config;
  const client = clientOf(db.$client);
  const migrations = readMigrationFiles(config);
  const decoded = decoderFor(config.migrationsFolder, migrations);
  const pendingIn = async (source: SqlClient) =>
    (await pendingMigrations(source, migrationsTable, migrations)).map(decoded);
  await client.started();
  while ((await pendingIn(client)).length > 0) {
    const run = async (transaction: SqlClient) =>
      runMigrations(transaction, quoted(migrationsTable), await pendingIn(transaction));
    await client.transaction(run, { holdMs });
  }
}

/** Drizzle decodes the files leniently, so the returned function reads a migration's file again. */
function decoderFor(
  folder: string,
  all: readonly MigrationMeta[],
): (migration: MigrationMeta) => MigrationMeta {
  const { entries } = JSON.parse(readFileSync(join(folder, 'meta/_journal.json'), 'utf8'));
  return migration => {
    const file = join(folder, `${entries[all.indexOf(migration)].tag}.sql`);
    const script = scriptIn(readFileSync(file), file);
    return { ...migration, sql: script.split('--> statement-breakpoint') };
  };
}

async function pendingMigrations(
  client: SqlClient,
  table: string,
  all: readonly MigrationMeta[],
): Promise<readonly MigrationMeta[]> {
  if (!(await client.get('SELECT 1 FROM pragma_table_info(?)', table))) return all;
  const last = await client.get(`SELECT max(created_at) AS time FROM ${quoted(table)}`);
  return all.filter(({ folderMillis }) => Number(last!['time'] ?? -1) < folderMillis);
}

/** Stops where foreign keys must be turned on or off, which holds for a whole transaction. */
async function runMigrations(
  transaction: SqlClient,
  table: string,
  pending: readonly MigrationMeta[],
): Promise<void> {
  const rebuilds = pending.map(({ sql }) => sql.some(isRebuild));
  const newest = (list: readonly MigrationMeta[]) => Math.max(...list.map(one => one.folderMillis));
  // Drizzle runs only what is newer than the newest applied migration, so the others must not be left for later.
  const end = pending.findIndex(
    (_, i) =>
      rebuilds[i] !== rebuilds[0] &&
      pending.slice(i).every(({ folderMillis }) => folderMillis > newest(pending.slice(0, i))),
  );
  const now = end < 0 ? pending : pending.slice(0, end);
  if (rebuilds.slice(0, now.length).includes(true))
    await transaction.run('PRAGMA foreign_keys = OFF');
  // The table is Drizzle's own, so that a database can come from its other drivers and return to them.
  await transaction.run(
    `CREATE TABLE IF NOT EXISTS ${table} (id SERIAL PRIMARY KEY, hash text NOT NULL, created_at numeric)`,
  );
  for (const { sql, hash, folderMillis } of now) {
    for (const statement of withoutBoundaries(sql.flatMap(statementsOf)))
      await transaction.run(statement);
    await transaction.run(
      `INSERT INTO ${table} (hash, created_at) VALUES (?, ?)`,
      hash,
      folderMillis,
    );
  }
}

interface Setup {
  readonly dialect: SQLiteAsyncDialect;
  readonly schema: RelationalSchemaConfig<TablesRelationalConfig> | undefined;
  readonly options: SQLiteRemoteSessionOptions;
}

type RemoteSession = SQLiteRemoteSession<Tables, TablesRelationalConfig>;

/** Each transaction has a session of its own, because the statements of all callers would otherwise share one. */
class Session extends SQLiteRemoteSession<Tables, TablesRelationalConfig> {
  /** Whether a query was made that gives rows, or that runs only when it is awaited. */
  needsAwait = false;
  /** Until the transaction's callback has returned. */
  mayBeSynchronous = true;
  readonly #client: Client;
  readonly #setup: Setup;

  constructor(client: Client, setup: Setup) {
    super(callbackOf(client, 'arrays'), setup.dialect, setup.schema, undefined, setup.options);
    this.#client = client;
    this.#setup = setup;
  }

  override prepareQuery: RemoteSession['prepareQuery'] = (...given) => {
    const query = this.#prepare(...given);
    if (this.#client instanceof TransactionClient)
      afterEachCall(query, (result, method) => {
        const call = this.#client.watch(result as Promise<unknown>);
        if (!this.mayBeSynchronous) return call;
        this.needsAwait ||= method !== 'run';
        // A synchronous callback would take these for the statement's counts.
        const count = { get: () => void (this.needsAwait = true) };
        return Object.defineProperties(call, { changes: count, lastInsertRowid: count });
      });
    return query as never;
  };

  /** Raw SQL gets its rows as objects, as with Drizzle's local drivers. */
  readonly #prepare: RemoteSession['prepareQuery'] = (...given) => {
    const [, fields, , , mapper] = given;
    if (fields || mapper) return super.prepareQuery(...given);
    const { dialect, schema, options } = this.#setup;
    const callback = callbackOf(this.#client, 'objects');
    return new SQLiteRemoteSession(callback, dialect, schema, undefined, options).prepareQuery(
      ...given,
    );
  };

  override transaction<T>(
    callback: (transaction: Transaction) => Promise<T>,
    { behavior: _, ...options }: SQLiteTransactionConfig & TransactionOptions = {},
  ): Promise<T> {
    const { dialect, schema } = this.#setup;
    return this.#client.transaction(client => {
      const session = new Session(client, this.#setup);
      const transaction = new Transaction('async', dialect, session, schema);
      afterEachCall(transaction, rawQuery => {
        session.needsAwait = true;
        return rawQuery;
      });
      const result = callback(transaction);
      session.mayBeSynchronous = false;
      if (isPromise(result) || !session.needsAwait) return result;
      throw invalid(
        'the transaction was rolled back, because its callback is synchronous, and this driver is not. Make the callback async, and await each query.',
      );
    }, options);
  }
}

class Transaction extends core.SQLiteTransaction<
  'async',
  { rows?: unknown[] },
  Tables,
  TablesRelationalConfig
> {}

const METHODS = ['run', 'all', 'get', 'values'] as const;

/** Passes the result of each method that runs SQL through `change`. */
function afterEachCall(
  target: Record<(typeof METHODS)[number], (argument: never) => unknown>,
  change: (result: unknown, method: string) => unknown,
): void {
  for (const method of METHODS) {
    const original = target[method];
    // Not assigned directly: V8 would create it in the old generation, where it keeps the whole transaction alive.
    const changed = (argument: never) => change(original.call(target, argument), method);
    target[method] = changed;
  }
}

function callbackOf(client: Client, shape: 'arrays' | 'objects'): AsyncRemoteCallback {
  return async (sql, parameters, method) => {
    const wanted = method === 'run' ? 'none' : method === 'values' ? 'arrays' : shape;
    const { rows, changes, lastInsertRowid } = await client.execute(
      queryOf(sql, parameters, wanted, method === 'get'),
    );
    // Drizzle hands on whatever it gets for `run`, and takes one row for `get`.
    if (method === 'run') return { changes, lastInsertRowid } as never;
    return { rows: (method === 'get' ? rows?.[0] : (rows ?? [])) as [] };
  };
}
