// Adapts Knex's dialects for `sqlite3` and `better-sqlite3`, the second of which extends the first. Clients for other
// files behave as before.

import { invalid } from '../../../core/base/check-options.ts';
import { type Container, checkedContainer } from '../../sqlite/drivers/sqlite3/knex.ts';
import { pragmaOf } from '../../sqlite/sql/control-statements.ts';
import { kindOf } from '../../sqlite/sql/statements.ts';
import { keywordsIn } from '../../sqlite/sql/tokens.ts';
import { tuningOf } from '../../sqlite/sql/tuning.ts';
import { type Callback, FileConnection } from './file-connection.ts';
import type { ReplicatedFile } from './replicated-file.ts';

interface KnexQuery {
  readonly sql: string;
  readonly bindings?: readonly unknown[];
}

interface KnexClient {
  /** Undefined until the first connection, if the configuration has a function. */
  readonly connectionSettings?: {
    readonly filename?: string;
    readonly options?: { readonly readonly?: boolean; readonly safeIntegers?: boolean };
  };
  acquireConnection(): Promise<unknown>;
  acquireRawConnection(): Promise<unknown>;
  destroyRawConnection(connection: unknown): Promise<unknown>;
  destroy(...values: unknown[]): Promise<unknown>;
  transaction(container: Container, ...rest: unknown[]): unknown;
  _query(connection: unknown, query: KnexQuery): Promise<unknown>;
  _formatBindings(bindings: KnexQuery['bindings']): unknown[];
}

interface Dialect {
  readonly prototype: KnexClient;
}

export function adaptSqlite3Dialect(replicated: ReplicatedFile, dialect: Dialect): Dialect {
  const { prototype } = dialect;
  const { acquireConnection, destroyRawConnection, destroy, transaction } = prototype;
  const isOurs = (client: KnexClient): boolean =>
    replicated.file.isNamedBy(client.connectionSettings?.filename);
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
  const { acquireRawConnection, _query } = prototype;
  prototype.acquireRawConnection = async function () {
    const { filename, options = {} } = this.connectionSettings ?? {};
    if (!replicated.file.isNamedBy(filename)) return acquireRawConnection.call(this);
    if (options.safeIntegers === true)
      throw invalid(
        'the replicated database has no safeIntegers. Without it, an integer beyond 2^53 is a BigInt.',
      );
    const settings = { isReadOnly: options.readonly === true, hasKeysOn: true };
    return new BetterConnection(new FileConnection(replicated, filename!, settings));
  };
  prototype._query = function (connection, query) {
    if (!(connection instanceof BetterConnection)) return _query.call(this, connection, query);
    return connection.query(query, this._formatBindings(query.bindings));
  };
  return dialect;
}

/** The connection that Knex and the hooks of its pool get in place of a `Database` of `better-sqlite3`. */
class BetterConnection {
  readonly #connection: FileConnection;

  constructor(connection: FileConnection) {
    this.#connection = connection;
    connection.isPooled = true;
  }

  /** Resolves to the query with the results that the dialect would have added. */
  query(query: KnexQuery, values: readonly unknown[]): Promise<KnexQuery> {
    return new Promise((resolve, reject) => {
      const callback: Callback = function (error, rows) {
        if (error !== null) return reject(withExtendedCode(error));
        const { lastID, changes } = this as { lastID: unknown; changes: unknown };
        const hasRows = (rows as unknown[]).length > 0 || returnsRows(query.sql);
        const response = hasRows ? rows : { changes, lastInsertRowid: lastID };
        resolve(Object.assign(query, { response, context: { lastID, changes } }));
      };
      this.#connection.all(query.sql, values, callback);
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

function returnsRows(sql: string): boolean {
  return kindOf(sql) === 'read' || /\bRETURNING\b/i.test(keywordsIn(sql));
}

/** Applications compare the code with names such as SQLITE_CONSTRAINT_UNIQUE. */
function withExtendedCode(error: Error & { readonly extendedCode?: string }): Error {
  const { extendedCode } = error;
  return extendedCode === undefined ? error : Object.assign(error, { code: extendedCode });
}
