// A checkpoint store in PostgreSQL. The lease and the journal have their own queue of calls, so they never wait for a
// checkpoint. No setting or lock outlasts a call, which is what a pooler in transaction mode requires.

import { buffer } from 'node:stream/consumers';
import { checkNames, invalid, wrongValue } from '../../core/base/check-options.ts';
import { messageOf } from '../../core/base/errors.ts';
import { hasCode } from '../../core/base/files.ts';
import type {
  CheckpointSaveOptions,
  CheckpointStore,
  InstanceCheckpoint,
  StoreCallOptions,
  StoredLease,
} from './checkpoint-options.ts';
import { ASIDE_KEPT, checkLease, type JournalMethods } from './common.ts';
import { withIdentity } from './store-identity.ts';
import {
  batchResults,
  batchSql,
  plainSql,
  type Statement,
  writeSql,
} from './system-postgres-batch.ts';
import {
  INSUFFICIENT_PRIVILEGE,
  JOURNAL_TABLES,
  journalMethods,
  type TableAccess,
} from './system-postgres-journal.ts';
import { MESSAGE_TABLES, messageMethods } from './system-postgres-messages.ts';
import { checkNotInUrlSchema, checkOrigin, recordOrigin } from './system-postgres-origin.ts';
import {
  ConnectionQueue,
  type PostgresPool,
  type Query,
  type Row,
} from './system-postgres-queue.ts';
import { Rounds } from './system-postgres-rounds.ts';

export interface PostgresStoreOptions {
  /** The key of this service's rows. Services and environments that share the tables need different keys. Default `default`. */
  readonly service?: string;
  /** An existing schema for the tables. Default: the connection's `search_path` decides. */
  readonly schema?: string;
}

/** The store that postgresStore() returns. */
export interface PostgresStore extends CheckpointStore {
  load(options?: Partial<StoreCallOptions>): Promise<Uint8Array | null>;
  loadLease(options?: Partial<StoreCallOptions>): Promise<StoredLease | null>;
  saveLease(lease: StoredLease, options?: Partial<StoreCallOptions>): Promise<boolean>;
  /** Writes the state to the table `kontiki_aside`, which keeps the last ten of each service. */
  saveAside(checkpoint: InstanceCheckpoint, options?: Partial<StoreCallOptions>): Promise<void>;
}

/** Chooses the schema of the tables when the store first needs them. */
export interface TableLocator {
  /** Resolves to the schema, or to null for the connection's search path. `ask` runs one statement on the primary. */
  locate(ask: (sql: string) => Promise<Row[]>, tables: readonly string[]): Promise<string | null>;
  /** Makes locate() look again, because the tables or the lease are missing. */
  forget(): void;
  onLeaseSaved(): void;
}

const STATE = 'generation bigint NOT NULL, log_index bigint NOT NULL, data bytea NOT NULL';
/** Stored formats. The first table is also that of the example in 0.4. Each has the column `service`, by which rows are moved. */
const TABLES = {
  kontiki_checkpoints: `service text PRIMARY KEY, ${STATE}`,
  kontiki_leases: 'service text PRIMARY KEY, revision bigint NOT NULL, value text NOT NULL',
  kontiki_aside: `service text, ${STATE}, saved_at timestamptz NOT NULL DEFAULT now(), PRIMARY KEY (service, generation, log_index)`,
  ...JOURNAL_TABLES,
  ...MESSAGE_TABLES,
};
const LEASE_LOCK_MS = 2000;
const CHECKPOINT_LOCK_MS = 10_000;
/** Replaces the role's statement_timeout, which suits the application's queries. The caller's signal ends a call earlier. */
const STATEMENT_MS = 600_000;
const ANSWER_MS = 1000;
/** `pg` receives each value as one string of hex digits, and a string has at most 512 MiB. */
const SLICE_BYTES = 16 * 1024 * 1024;
const UNDEFINED_TABLE = '42P01';
const UNDEFINED_OBJECT = '42704';
const BATCH_RETRY_MS = 600_000;
const CREATED_CONCURRENTLY = ['23505', '42P07', '42710'];

/** Keeps the checkpoint, the journal and the lease in tables that it creates if they are missing. It uses at most two connections of `pool`. */
export function postgresStore(
  pool: PostgresPool,
  options: PostgresStoreOptions = {},
): PostgresStore {
  return locatedStore(pool, options, null);
}

/** postgresStore(), with the tables in the schema that `locator` chooses. */
export function locatedStore(
  pool: PostgresPool,
  options: PostgresStoreOptions,
  locator: TableLocator | null,
): PostgresStore {
  if (typeof pool?.connect !== 'function')
    // The message omits the value, because a connection string has a password.
    throw invalid(
      'postgresStore() needs a Pool of the package pg: new pg.Pool({ connectionString }).',
    );
  if (typeof options !== 'object' || options === null)
    throw wrongValue('options', options, "an object, such as { service: 'orders' }");
  checkNames(options, ['service', 'schema']);
  const { service = 'default', schema } = options;
  if (typeof service !== 'string' || !/^[^\0]{0,255}$/.test(service))
    throw wrongValue('service', service, 'a string of at most 255 characters');
  if (schema !== undefined && (typeof schema !== 'string' || !/^[\w-]{1,63}$/.test(schema)))
    throw wrongValue('schema', schema, 'a name of 1 to 63 letters, digits, _ and -');
  const tables = new Tables(pool, service, schema === undefined ? '' : `"${schema}".`, locator);
  const store: PostgresStore = {
    save: (checkpoint, call) => tables.save(checkpoint, call),
    load: call => tables.load(call?.signal),
    loadLease: call => tables.loadLease(call?.signal),
    saveLease: (lease, call) => tables.saveLease(lease, call?.signal),
    saveAside: (checkpoint, call) => tables.saveAside(checkpoint, call?.signal),
    ...tables.journalMethods(),
  };
  return withIdentity(store, () => {
    const settings = Reflect.get(pool, 'options');
    return settings ? JSON.stringify([...databaseOf(settings), schema, service]) : undefined;
  });
}

/** The settings that choose the tables, from the sources that `pg` reads. The user and `options` may choose a schema. */
function databaseOf(settings: Readonly<Record<string, unknown>>): string[] {
  const text = String(settings['connectionString'] ?? '');
  const url = URL.canParse(text) ? new URL(text) : null;
  const inUrl = {
    host: url?.hostname,
    port: url?.port,
    database: url?.pathname.slice(1),
    user: url?.username,
    options: undefined,
  };
  const values = Object.entries(inUrl).map(([name, part]) => {
    const given = url?.searchParams.get(name) || part || settings[name];
    return String(given || process.env[`PG${name.toUpperCase()}`] || '');
  });
  return [...values, url === null ? text : ''];
}

class Tables {
  readonly #leaseCalls: ConnectionQueue;
  readonly #checkpointCalls: ConnectionQueue;
  readonly #rounds = new Rounds((take, signal) =>
    this.#onConnection(this.#leaseCalls, query => this.#send(query, take()), signal),
  );
  readonly #service: string;
  readonly #prefix: string;
  readonly #locator: TableLocator | null;
  /** The locator's choice. It is the search path of each transaction, so that it applies to every table. */
  #schema: string | null = null;
  /** A load of the lease has made the locator look again, and has not finished. On a slow link that takes two calls. */
  #isLookingAgain = false;
  /** Later than now if the role may not use PL/pgSQL. Each call then takes its own round trip. */
  #batchesFrom = 0;

  constructor(pool: PostgresPool, service: string, prefix: string, locator: TableLocator | null) {
    this.#leaseCalls = new ConnectionQueue(pool, LEASE_LOCK_MS + ANSWER_MS);
    this.#checkpointCalls = new ConnectionQueue(pool, CHECKPOINT_LOCK_MS + ANSWER_MS);
    this.#service = service;
    this.#prefix = prefix;
    this.#locator = locator;
  }

  async save(
    checkpoint: InstanceCheckpoint,
    { replacesUpTo, signal }: CheckpointSaveOptions,
  ): Promise<boolean> {
    if (replacesUpTo === undefined)
      throw new Error('postgresStore() is a store for `checkpoint`, not for `backups`');
    const values = [
      ...(await this.#rowOf(checkpoint)),
      replacesUpTo.generation,
      replacesUpTo.index,
    ];
    const sql = `
      INSERT INTO ${this.#prefix}kontiki_checkpoints AS stored VALUES ($1, $2, $3, $4)
      ON CONFLICT (service) DO UPDATE SET generation = $2, log_index = $3, data = $4
      WHERE (stored.generation, stored.log_index) <= ($5::bigint, $6::bigint) RETURNING 1`;
    const saved = await this.#transaction(async query => {
      const rows = await query(sql, values);
      if (rows.length === 1) await recordOrigin(query, this.#prefix, this.#service);
      return rows;
    }, signal);
    return saved.length === 1;
  }

  async load(signal?: AbortSignal): Promise<Uint8Array | null> {
    const sql = `
      SELECT substring(data FROM start FOR ${SLICE_BYTES}) AS slice
      FROM ${this.#prefix}kontiki_checkpoints, generate_series(1, length(data) + 1, ${SLICE_BYTES}) AS start
      WHERE service = $1 ORDER BY start`;
    const rows = await this.#transaction(async query => {
      const slices = await query(sql, [this.#service]);
      if (slices.length > 0) await checkOrigin(query, this.#prefix, this.#service);
      else if (this.#prefix === '' && this.#locator === null)
        await checkNotInUrlSchema(query, this.#service);
      return slices;
    }, signal);
    return rows.length === 0 ? null : Buffer.concat(rows.map(({ slice }) => slice as Uint8Array));
  }

  async saveAside(checkpoint: InstanceCheckpoint, signal?: AbortSignal): Promise<void> {
    const table = `${this.#prefix}kontiki_aside`;
    const row = await this.#rowOf(checkpoint);
    const prune = `
      DELETE FROM ${table} WHERE service = $1 AND (generation, log_index) IN
        (SELECT generation, log_index FROM ${table} WHERE service = $1 ORDER BY saved_at DESC OFFSET ${ASIDE_KEPT})`;
    await this.#transaction(async query => {
      await query(`INSERT INTO ${table} VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING`, row);
      return query(prune, [this.#service]);
    }, signal);
  }

  async loadLease(signal?: AbortSignal): Promise<StoredLease | null> {
    const sql = `SELECT revision::text, value FROM ${this.#prefix}kontiki_leases WHERE service = ${literal(this.#service)}`;
    let [row] = await this.#leaseStatement(sql, signal);
    if (row === undefined && this.#locator !== null && !this.#isLookingAgain) {
      this.#isLookingAgain = true;
      // An operator may have moved the rows, or another process may have begun elsewhere.
      this.#locator.forget();
      [row] = await this.#leaseStatement(sql, signal);
    }
    this.#isLookingAgain = false;
    return row === undefined
      ? null
      : { revision: Number(row['revision']), value: String(row['value']) };
  }

  async saveLease(lease: StoredLease, signal?: AbortSignal): Promise<boolean> {
    checkLease(lease);
    const { revision } = lease;
    const table = `${this.#prefix}kontiki_leases`;
    const service = literal(this.#service);
    const value = literal(lease.value);
    const sql =
      revision === 1
        ? `INSERT INTO ${table} VALUES (${service}, 1, ${value}) ON CONFLICT DO NOTHING`
        : `UPDATE ${table} SET revision = ${revision}, value = ${value} WHERE service = ${service} AND revision = ${revision - 1}`;
    const isSaved = (await this.#leaseStatement(`${sql} RETURNING 1`, signal)).length === 1;
    if (isSaved) this.#locator?.onLeaseSaved();
    return isSaved;
  }

  journalMethods(): JournalMethods {
    const access: TableAccess = {
      prefix: this.#prefix,
      service: literal(this.#service),
      run: (statement, signal) => this.#shortCall(statement, signal),
      slowly: (sql, signal) =>
        this.#checkpointCall(query => ask(query, CHECKPOINT_LOCK_MS, this.#schema, sql), signal),
    };
    return { ...journalMethods(access), ...messageMethods(access) };
  }

  async #rowOf(checkpoint: InstanceCheckpoint): Promise<unknown[]> {
    return [this.#service, checkpoint.generation, checkpoint.index, await buffer(checkpoint)];
  }

  #leaseStatement(sql: string, signal?: AbortSignal): Promise<Row[]> {
    return this.#shortCall({ subject: 'lease', sql }, signal);
  }

  #shortCall(statement: Statement, signal?: AbortSignal): Promise<Row[]> {
    return this.#withTables(this.#leaseCalls, () => this.#rounds.run(statement, signal), signal);
  }

  /** The transaction ends within its one message, so a process that pauses can't hold a lock. */
  async #send(query: Query, statements: readonly Statement[]): Promise<(Row[] | Error)[]> {
    const alone = (one: Statement) => ask(query, LEASE_LOCK_MS, this.#schema, plainSql(one));
    if (statements.length === 1 && !statements[0]!.data) return [await alone(statements[0]!)];
    if (performance.now() >= this.#batchesFrom) {
      try {
        const first = settings(LEASE_LOCK_MS, this.#schema);
        const sql =
          statements.length === 1 ? writeSql(first, statements[0]!) : batchSql(first, statements);
        return batchResults(fromPrimary(await query(sql)));
      } catch (error) {
        const isRefused = hasCode(error, INSUFFICIENT_PRIVILEGE, UNDEFINED_OBJECT);
        if (!isRefused) throw error;
        this.#batchesFrom = performance.now() + BATCH_RETRY_MS;
        await query('ROLLBACK');
      }
    }
    const results: (Row[] | Error)[] = [];
    for (const statement of statements) results.push(await alone(statement).catch(error => error));
    return results;
  }

  /** For statements with parameters. The server ends the transaction of a process that pauses. */
  #transaction(statements: (query: Query) => Promise<Row[]>, signal?: AbortSignal): Promise<Row[]> {
    const work = async (query: Query): Promise<Row[]> => {
      const idle = `SET LOCAL idle_in_transaction_session_timeout = ${CHECKPOINT_LOCK_MS}`;
      fromPrimary(await query(`BEGIN; ${settings(CHECKPOINT_LOCK_MS, this.#schema)}; ${idle}`));
      const rows = await statements(query);
      await query('COMMIT');
      return rows;
    };
    return this.#checkpointCall(work, signal);
  }

  #checkpointCall(work: (query: Query) => Promise<Row[]>, signal?: AbortSignal): Promise<Row[]> {
    const queue = this.#checkpointCalls;
    return this.#withTables(queue, () => this.#onConnection(queue, work, signal), signal);
  }

  /** Creates the tables if the call misses one, and repeats the call. */
  async #withTables(
    queue: ConnectionQueue,
    call: () => Promise<Row[]>,
    signal?: AbortSignal,
  ): Promise<Row[]> {
    try {
      return await call();
    } catch (error) {
      if (!hasCode(error, UNDEFINED_TABLE)) throw error;
    }
    this.#locator?.forget();
    await this.#onConnection(queue, query => this.#create(query), signal);
    // The locator has not seen the new tables.
    this.#locator?.forget();
    return call();
  }

  #onConnection<T>(
    queue: ConnectionQueue,
    work: (query: Query) => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    return queue.run(async query => {
      const survey = (sql: string) => ask(query, LEASE_LOCK_MS, null, sql);
      if (this.#locator !== null)
        this.#schema = await this.#locator.locate(survey, Object.keys(TABLES));
      return work(query);
    }, signal);
  }

  async #create(query: Query): Promise<void> {
    const tables = Object.entries(TABLES).map(([table, columns]) => {
      const name = this.#prefix + table;
      const kind = table in MESSAGE_TABLES ? 'UNLOGGED TABLE' : 'TABLE';
      return { name, sql: `CREATE ${kind} IF NOT EXISTS ${name} (${columns});` };
    });
    // IF NOT EXISTS alone would hide a table that is in a later schema of the search path.
    const steps = tables.map(
      ({ name, sql }) => `IF to_regclass('${name}') IS NULL THEN ${sql} END IF;`,
    );
    await query(
      `${settings(CHECKPOINT_LOCK_MS, this.#schema)}; DO $$ BEGIN ${steps.join(' ')} END $$`,
    ).catch(cause => {
      if (hasCode(cause, ...CREATED_CONCURRENTLY)) return;
      throw new Error(
        `postgresStore() can't create its tables (${messageOf(cause)}). Create them as in docs/guide/stores.md, and grant SELECT, INSERT, UPDATE and DELETE on them: ${tables.map(({ sql }) => sql).join(' ')}`,
        { cause },
      );
    });
  }
}

/** Runs statements in one message. */
async function ask(
  query: Query,
  lockMs: number,
  schema: string | null,
  sql: string,
): Promise<Row[]> {
  return fromPrimary(await query(`${settings(lockMs, schema)}; ${sql}`));
}

/** Overrides the defaults under which a lost comparison is an error, or a crash undoes a commit. Ends with the columns of its one row. */
function settings(lockMs: number, schema: string | null): string {
  const path = schema === null ? '' : `SET LOCAL search_path = ${identifier(schema)};`;
  return `SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = ${lockMs};
    SET LOCAL statement_timeout = ${STATEMENT_MS}; ${path}
    SELECT pg_is_in_recovery()::text AS replica,
      CASE current_setting('synchronous_commit') WHEN 'off' THEN set_config('synchronous_commit', 'on', true) END`;
}

/** Checks the row of settings(), and returns the others. */
function fromPrimary([first, ...rows]: readonly Row[]): Row[] {
  if (first?.['replica'] === 'false') return rows;
  throw new Error(
    'postgresStore() is connected to a read replica, whose rows may be old. Connect it to the primary',
  );
}

/**
 * Writes a text as an SQL literal, plain or in hexadecimal. A message of several statements can't have parameters. Neither
 * form needs escaping under any server setting. convert_from() returns the collation "C", under which PostgreSQL would not
 * use the index and read the whole table.
 */
export function literal(text: string): string {
  if (/^[ -~]*$/.test(text) && !/['\\]/.test(text)) return `'${text}'::text`;
  const hex = Buffer.from(text).toString('hex');
  return `(convert_from(decode('${hex}', 'hex'), 'UTF8') COLLATE "default")`;
}

export function identifier(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}
