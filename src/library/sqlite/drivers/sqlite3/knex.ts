// knexClient(). Knex's own client takes for granted that a COMMIT succeeds, and that its pool has one connection.

import { invalid } from '../../../../core/base/check-options.ts';
import { excerptOf } from '../../sql/excerpt.ts';
import type { Client } from '../client.ts';
import type { SqlDriverOptions } from '../driver-options.ts';
import { clientOf } from '../node-client.ts';
import { readsCounters, refuseSharedBegin, setsState } from '../session/connection-state.ts';
import type { SqlClient, SqlSource } from '../sql-client.ts';
import { sqlite3Driver } from './driver.ts';

/** The `trx` of Knex. */
interface Transactor {
  /** Settles when the transaction has ended, with the error of its BEGIN or COMMIT. */
  readonly executionPromise: Promise<unknown>;
  commit(value?: unknown): Promise<unknown>;
  isCompleted(): boolean;
}

/** The callback of a transaction. */
type Container = (trx: Transactor) => unknown;

interface Runner {
  query(statement: { readonly sql: string }): Promise<unknown>;
}

interface Builder {
  /** Set by connection(). */
  readonly _connection?: object;
  /** The statements of a schema builder, which all run on one connection. */
  readonly _sequence?: readonly unknown[];
}

interface KnexClient {
  /** Undefined for the client of a transaction. */
  readonly pool?: { readonly max?: number };
  readonly transacting?: boolean;
  acquireRawConnection(): Promise<object>;
  transaction(container: Container, ...rest: unknown[]): unknown;
  runner(builder: Builder): Runner;
}

/**
 * Returns the `client` for Knex's configuration. A `commit()` of its transactions rejects if the commit fails.
 *
 * @param source A node or a cluster, a transaction of database(node), or reports(node).
 * @param SqliteClient The class that `knex/lib/dialects/sqlite3/index.js` exports.
 */
export function knexClient<Class extends abstract new (...given: never[]) => object>(
  source: SqlSource | SqlClient,
  SqliteClient: Class,
  options: SqlDriverOptions = {},
): Class {
  if (typeof SqliteClient !== 'function' || SqliteClient.prototype?.dialect !== 'sqlite3')
    throw invalid(
      "knexClient(node, SqliteClient) needs the class that 'knex/lib/dialects/sqlite3/index.js' exports.",
    );
  const driver = sqlite3Driver(source, options);
  const client = clientOf(source);
  const Base = SqliteClient as unknown as new () => KnexClient;
  // Knex copies a client with Object.create(), so the class can't have fields.
  return class extends Base {
    _driver() {
      return driver;
    }

    override async acquireRawConnection() {
      return Object.assign(await super.acquireRawConnection(), { isOfKnexClient: true });
    }

    override transaction(container: Container, ...rest: unknown[]) {
      return super.transaction(checkedContainer(container), ...rest);
    }

    override runner(builder: Builder) {
      const runner = super.runner(builder);
      const hasOwnConnection = this.transacting || builder._connection || builder._sequence;
      return hasOwnConnection ? runner : refusingState(runner, client, this.pool?.max === 1);
    }
  } as unknown as Class;
}

/** After a failed BEGIN, Knex would still hand out the transaction, and lose the error. */
function checkedContainer(container: Container): Container {
  return trx => (trx.isCompleted() ? trx.executionPromise : container(withCheckedCommit(trx)));
}

function withCheckedCommit(trx: Transactor): Transactor {
  const { commit } = trx;
  trx.commit = value => {
    const committed = commit(value).then(result => trx.executionPromise.then(() => result));
    // Many callbacks do not await commit(), because the transaction's own promise has its error.
    committed.catch(() => {});
    return committed;
  };
  return trx;
}

/** Refuses statements that need the same connection again. A migrator may send them, because it is the pool's only caller. */
function refusingState(runner: Runner, client: Client, hasOneConnection: boolean): Runner {
  const query = runner.query.bind(runner);
  runner.query = async statement => {
    const { sql } = statement;
    const needsConnection = typeof sql === 'string' && (setsState(sql) || readsCounters(sql));
    if (!needsConnection || client.migrator !== null || client.hasKeysOff) return query(statement);
    refuseSharedBegin(client, sql);
    if (hasOneConnection) return query(statement);
    throw invalid(
      `${excerptOf(sql)} has not run, because each query of Knex's pool may get another connection. Use transaction(), with { enforceForeignCheck: false } for foreign keys off, or a pool with max: 1.`,
    );
  };
  return runner;
}
