// Adapts Knex's dialects for `sqlite3` and `better-sqlite3`, the second of which extends the first. Clients for other
// files behave as before.

import { invalid } from '../../../core/base/check-options.ts';
import { type Container, checkedContainer } from '../../sqlite/drivers/sqlite3/knex.ts';
import { betterSqlite3 } from '../../sqlite/drivers/sqlite3/real-drivers.ts';
import { rowsOf } from '../../sqlite/drivers/sqlite3/values.ts';
import { exact } from '../../sqlite/engine/query.ts';
import { pragmaOf } from '../../sqlite/sql/control-statements.ts';
import { kindOf } from '../../sqlite/sql/statements.ts';
import { tuningOf } from '../../sqlite/sql/tuning.ts';
import { FileConnection } from './file-connection.ts';
import type { ReplicatedFile } from './replicated-file.ts';

interface KnexQuery {
  readonly sql: string;
  readonly bindings?: readonly unknown[];
  readonly options?: unknown;
}

interface KnexClient {
  /** Undefined until the first connection, if the configuration has a function. */
  readonly connectionSettings?: {
    readonly filename?: string;
    readonly options?: { readonly readonly?: boolean };
  };
  readonly driver: { readonly SqliteError: Parameters<typeof betterSqlite3>[0] };
  /** Called by the constructor. */
  initializeDriver(): void;
  acquireConnection(): Promise<unknown>;
  acquireRawConnection(): Promise<unknown>;
  destroyRawConnection(connection: unknown): Promise<unknown>;
  destroy(...values: unknown[]): Promise<unknown>;
  transaction(container: Container, ...rest: unknown[]): unknown;
  _query(connection: unknown, query: KnexQuery): Promise<unknown>;
  _formatBindings(bindings: KnexQuery['bindings']): unknown[];
  /** Missing in the releases of Knex that ignore the option `safeIntegers`. */
  _optSafeIntegers?(options: unknown): boolean | undefined;
}

interface Dialect {
  readonly prototype: KnexClient;
}

export function adaptSqlite3Dialect(replicated: ReplicatedFile, dialect: Dialect): Dialect {
  const { prototype } = dialect;
  const { initializeDriver, acquireConnection, destroyRawConnection, destroy, transaction } =
    methodsOf(dialect, [
      'initializeDriver',
      'acquireConnection',
      'destroyRawConnection',
      'destroy',
      'transaction',
    ]);
  const isOurs = (client: KnexClient): boolean =>
    replicated.file.isNamedBy(client.connectionSettings?.filename);
  prototype.initializeDriver = function () {
    initializeDriver.call(this);
    if (replicated.file.is(this.connectionSettings?.filename)) replicated.expectUse();
  };
  // The wait for the start comes before the pool, whose time limit it would exceed.
  prototype.acquireConnection = async function () {
    if (isOurs(this)) await new Promise<void>(resume => replicated.start.whenAdmitted(resume));
    return acquireConnection.call(this);
  };
  prototype.transaction = function (container, ...rest) {
    const checked: Container = trx => (isOurs(this) ? checkedContainer(container) : container)(trx);
    return transaction.call(this, checked, ...rest);
  };
  prototype.destroyRawConnection = function (connection) {
    if (connection instanceof FileConnection) connection.isPooled = true;
    return destroyRawConnection.call(this, connection);
  };
  prototype.destroy = async function (...values) {
    const result = await destroy.apply(this, values);
    if (isOurs(this)) await replicated.closeIfUnused();
    return result;
  };
  return dialect;
}

export function adaptBetterSqlite3Dialect(replicated: ReplicatedFile, dialect: Dialect): Dialect {
  const { prototype } = dialect;
  const { acquireRawConnection, _query } = methodsOf(dialect, [
    'acquireRawConnection',
    '_query',
    '_formatBindings',
  ]);
  prototype.acquireRawConnection = async function () {
    const { filename, options = {} } = this.connectionSettings ?? {};
    if (!replicated.file.isNamedBy(filename)) return acquireRawConnection.call(this);
    const mode = {
      driver: betterSqlite3(this.driver.SqliteError),
      isReadOnly: Boolean(options.readonly),
    };
    return new BetterConnection(new FileConnection(replicated, filename!, mode));
  };
  prototype._query = function (connection, query) {
    if (!(connection instanceof BetterConnection)) return _query.call(this, connection, query);
    const hasBigInts =
      this._optSafeIntegers?.(query.options) ??
      this._optSafeIntegers?.(this.connectionSettings?.options);
    return connection.query(query, this._formatBindings(query.bindings), hasBigInts === true);
  };
  return dialect;
}

/** A dialect that has renamed a method would skip its replacement, and could so write to the file. */
function methodsOf<Name extends keyof KnexClient>(
  dialect: Dialect,
  names: readonly Name[],
): Pick<KnexClient, Name> {
  const missing = names.find(name => typeof dialect?.prototype?.[name] !== 'function');
  if (missing === undefined) return dialect.prototype;
  throw invalid(
    `replicateSqliteFile() can't use this release of Knex, because its dialect for SQLite has no ${missing}(). Install a tested one (docs/reference/app-drivers.md).`,
  );
}

/** The connection that Knex and the hooks of its pool get in place of a `Database` of `better-sqlite3`. */
class BetterConnection {
  readonly #connection: FileConnection;

  constructor(connection: FileConnection) {
    this.#connection = connection;
    connection.isPooled = true;
  }

  /** Resolves to the query with the results that the dialect would have added. */
  async query(
    query: KnexQuery,
    values: readonly unknown[],
    hasBigInts: boolean,
  ): Promise<KnexQuery> {
    if (!query.sql) throw new Error('The query is empty');
    const answer = await this.#connection.answer(query.sql, [values]);
    const integerOf = hasBigInts ? <T>(value: T) => value : exact;
    if (answer.columns.length > 0)
      return Object.assign(query, { response: rowsOf(answer, integerOf) });
    const { changes, rowId = 0n } = answer;
    const lastID = integerOf(rowId);
    return Object.assign(query, {
      response: { changes, lastInsertRowid: lastID },
      context: { lastID, changes },
    });
  }

  /** Takes the settings of a pool's `afterCreate`, whose results nobody needs. */
  pragma(text: string): void {
    const sql = `PRAGMA ${text}`;
    const isTuning = tuningOf(sql) !== null && pragmaOf(sql)?.value !== null;
    if (!isTuning && !['keysOn', 'keysOff', 'ignored'].includes(kindOf(sql))) refuse('pragma');
    this.#connection.run(sql);
  }

  close(): Promise<unknown> {
    return new Promise(closed => this.#connection.close(closed));
  }
}

for (const name of ['prepare', 'exec', 'transaction', 'function', 'aggregate', 'loadExtension'])
  Object.defineProperty(BetterConnection.prototype, name, { value: () => refuse(name) });

function refuse(method: string): never {
  throw invalid(
    `${method}() of better-sqlite3 is synchronous, and the calls of a replicated database wait for other nodes. Send the statement through Knex.`,
  );
}
