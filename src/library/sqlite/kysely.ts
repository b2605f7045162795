/**
 * A dialect of Kysely for a sqliteDatabase().
 *
 * @module kontiki/kysely
 */

import {
  type CompiledQuery,
  type DatabaseConnection,
  type Dialect,
  type Driver,
  type Kysely,
  type QueryResult,
  SqliteAdapter,
  SqliteIntrospector,
  SqliteQueryCompiler,
} from 'kysely';
import { checkNames, wrongValue } from '../../core/base/check-options.ts';
import { LONG_HOLD_MS, type TransactionOptions } from '../node/transactions/request.ts';
import type { Row } from './database.ts';
import type { Client, TransactionClient } from './drivers/client.ts';
import { nameOfCode } from './drivers/error-names.ts';
import { hidingRecordsTable, withoutAddedText } from './drivers/hidden-table.ts';
import { clientOf } from './drivers/node-client.ts';
import type { SqlClient, SqlSource } from './drivers/sql-client.ts';
import { queryOf } from './engine/query.ts';
import { quoted } from './sql/tokens.ts';

export interface DialectOptions {
  /** The time for which each migration may hold the write lock. Default 60,000. */
  readonly migrationHoldMs?: number;
  /** Errors have codes such as SQLITE_CONSTRAINT_UNIQUE, and a BLOB is a Buffer. Default false. */
  readonly likeBetterSqlite3?: boolean;
}

/**
 * Returns the dialect for `new Kysely({ dialect })`. Kysely's Migrator works on all nodes at once, and each migration is a
 * transaction.
 *
 * @param source A node or a devCluster(), or a client such as a transaction or reports(node).
 */
export function kontikiDialect(
  source: SqlSource | SqlClient,
  options: DialectOptions = {},
): Dialect {
  checkNames(options, ['migrationHoldMs', 'likeBetterSqlite3']);
  const { migrationHoldMs = LONG_HOLD_MS, likeBetterSqlite3 = false } = options;
  if (typeof likeBetterSqlite3 !== 'boolean')
    throw wrongValue('likeBetterSqlite3', likeBetterSqlite3, 'true or false');
  const client = clientOf(source);
  return {
    createDriver: () => driverOf(client, likeBetterSqlite3 ? BetterSqlite3Connection : Connection),
    createAdapter: () => new Adapter(migrationHoldMs),
    createQueryCompiler: () => new SqliteQueryCompiler(),
    createIntrospector: db => new Introspector(db, client),
  };
}

/**
 * Wraps a provider of migrations, so that a release can start on a database that a later one has migrated. Kysely's Migrator
 * otherwise refuses that, and with it a rollback or a restart during a rollout.
 */
export function allowNewerMigrations<Migration>(
  // biome-ignore lint/suspicious/noExplicitAny: Kysely's type for a database of any tables
  db: Kysely<any>,
  provider: { getMigrations(): Promise<Record<string, Migration>> },
  migrationTableName = 'kysely_migration',
): {
  getMigrations(): Promise<
    Record<string, Migration | { up(): Promise<void>; down(): Promise<void> }>
  >;
} {
  const unknown = (name: string) => async () => {
    throw new Error(`the migration ${name} belongs to a later release.`);
  };
  return {
    async getMigrations() {
      const own = await provider.getMigrations();
      const table = db
        .selectFrom('sqlite_master')
        .select('name')
        .where('name', '=', migrationTableName);
      if ((await table.executeTakeFirst()) === undefined) return own;
      const applied = await db.selectFrom(migrationTableName).select('name').execute();
      const newer = applied
        .map(({ name }) => String(name))
        .filter(name => Object.keys(own).every(known => known < name))
        .map(name => [name, { up: unknown(name), down: unknown(name) }]);
      return { ...own, ...Object.fromEntries(newer) };
    },
  };
}

function driverOf(client: Client, Kind: typeof Connection): Driver {
  const nothing = async () => {};
  const run = async (connection: DatabaseConnection, verb: string, name: string) =>
    void (await (connection as Connection).client.run(`${verb} ${quoted(name)}`));
  return {
    init: nothing,
    destroy: nothing,
    acquireConnection: async () => new Kind(client),
    releaseConnection: nothing,
    beginTransaction: connection => (connection as Connection).begin(),
    commitTransaction: connection => (connection as Connection).end(true),
    rollbackTransaction: connection => (connection as Connection).end(false),
    savepoint: (connection, name) => run(connection, 'SAVEPOINT', name),
    rollbackToSavepoint: (connection, name) => run(connection, 'ROLLBACK TO', name),
    releaseSavepoint: (connection, name) => run(connection, 'RELEASE', name),
  };
}

interface Level {
  readonly outer: Client;
  readonly ended: Promise<void>;
  finish(commits: boolean): void;
}

const ROLLED_BACK = Symbol('rolled back');

class Connection implements DatabaseConnection {
  client: Client;
  /** Set while the Migrator has its lock. */
  migration: MigrationRun | null = null;
  /** The open transactions, the innermost last. That of a migration may contain another. */
  readonly #levels: Level[] = [];
  /** Kysely rolls back after a commit that has failed. */
  #hasFailedCommit = false;

  constructor(client: Client) {
    this.client = client;
  }

  async executeQuery<R>({ sql, parameters }: CompiledQuery): Promise<QueryResult<R>> {
    const query = queryOf(sql, parameters, 'objects');
    const text = query.kind === 'read' ? hidingRecordsTable(query.sql) : query.sql;
    const { rows, changes, lastInsertRowid } = await this.client.execute({ ...query, sql: text });
    if (this.migration !== null) await this.migration.ran(sql);
    if (rows !== null) return { rows: (text === query.sql ? rows : rows.map(withOwnNames)) as R[] };
    return { rows: [], numAffectedRows: BigInt(changes), insertId: BigInt(lastInsertRowid) };
  }

  /** Reads all rows at once, because an open statement would hold up the connection. */
  async *streamQuery<R>(query: CompiledQuery): AsyncIterableIterator<QueryResult<R>> {
    yield await this.executeQuery<R>(query);
  }

  begin(options?: TransactionOptions): Promise<void> {
    const outer = this.client;
    this.#hasFailedCommit = false;
    return new Promise((begun, failed) => {
      const ended: Promise<void> = outer.transactionHere(
        transaction =>
          new Promise((commit, rollBack) => {
            this.client = transaction;
            this.#levels.push({
              outer,
              ended,
              finish: commits => (commits ? commit() : rollBack(ROLLED_BACK)),
            });
            begun();
          }),
        options,
      );
      ended.catch(failed);
    });
  }

  /** A rollback rejects only if what the transaction has read was never committed. */
  async end(commits: boolean): Promise<void> {
    if (this.#hasFailedCommit && !commits) {
      this.#hasFailedCommit = false;
      return;
    }
    const { outer, ended, finish } = this.#levels.pop()!;
    finish(commits);
    try {
      await ended;
    } catch (error) {
      this.#hasFailedCommit = commits;
      if (error !== ROLLED_BACK) throw error;
    } finally {
      this.client = outer;
    }
  }
}

function withOwnNames(row: object): Row {
  return Object.fromEntries(
    Object.entries(row).map(([name, value]) => [withoutAddedText(name), value]),
  );
}

class BetterSqlite3Connection extends Connection {
  override async executeQuery<R>(query: CompiledQuery): Promise<QueryResult<R>> {
    const result = await super.executeQuery<Row>(query).catch(throwWithName);
    for (const row of result.rows)
      for (const [name, value] of Object.entries(row))
        if (ArrayBuffer.isView(value)) row[name] = Buffer.from(value);
    return result as QueryResult<R>;
  }

  override end(commits: boolean): Promise<void> {
    return super.end(commits).catch(throwWithName);
  }
}

function throwWithName(error: Error & { errcode?: number }): never {
  throw error.errcode ? Object.assign(error, { code: nameOfCode(error.errcode) }) : error;
}

/**
 * Commits each migration together with its row in the Migrator's table, without giving up the write lock. The Migrator reads
 * that table first, and does not say whether a migration has failed.
 */
class MigrationRun {
  readonly #transaction: TransactionClient;
  #table: string | null | undefined;

  constructor(transaction: TransactionClient) {
    this.#transaction = transaction;
  }

  /** Whether the statements after the last commit can only be those of a failed migration. */
  get knowsTable(): boolean {
    return typeof this.#table === 'string';
  }

  async ran(sql: string): Promise<void> {
    if (this.#table === undefined) this.#table = /^select .* from ("[^"]+")/.exec(sql)?.[1] ?? null;
    const isRecord = ['insert into', 'delete from'].some(verb =>
      sql.startsWith(`${verb} ${this.#table} `),
    );
    if (isRecord) await this.#transaction.scope.commit();
  }
}

/** It declares no transactional DDL, like Kysely's own for SQLite, so that a migration can open a transaction itself. */
class Adapter extends SqliteAdapter {
  readonly #holdMs: number;

  constructor(holdMs: number) {
    super();
    this.#holdMs = holdMs;
  }

  override get supportsMultipleConnections(): boolean {
    return true;
  }

  override async acquireMigrationLock(db: Kysely<unknown>): Promise<void> {
    const connection = await connectionOf(db);
    await connection.begin({ holdMs: this.#holdMs });
    connection.migration = new MigrationRun(connection.client as TransactionClient);
  }

  override async releaseMigrationLock(db: Kysely<unknown>): Promise<void> {
    const connection = await connectionOf(db);
    const { migration } = connection;
    connection.migration = null;
    if (migration !== null) await connection.end(!migration.knowsTable);
  }
}

function connectionOf(db: Kysely<unknown>): Promise<Connection> {
  return db.getExecutor().provideConnection(async connection => connection as Connection);
}

class Introspector extends SqliteIntrospector {
  readonly #client: Client;

  constructor(db: Kysely<unknown>, client: Client) {
    super(db);
    this.#client = client;
  }

  /** The Migrator begins with this call, often before the cluster has formed. */
  override async getTables(
    ...given: Parameters<SqliteIntrospector['getTables']>
  ): ReturnType<SqliteIntrospector['getTables']> {
    if (given[0]?.withInternalKyselyTables) await this.#client.started();
    return super.getTables(...given);
  }
}
