// A connection with the parameters, rows and errors of the package `sqlite3`.

import type { Row, SqlValue } from '../../database.ts';
import { exact, type Query } from '../../engine/query.ts';
import { kindOf, statementsOf } from '../../sql/statements.ts';
import type { Client } from '../client.ts';
import type { Arguments } from '../session/arguments.ts';
import { queryFor } from '../session/arguments.ts';
import { LibsqlError } from '../session/errors.ts';
import { followedTransaction } from '../session/followed-transaction.ts';
import { afterTransaction, WRITES } from '../session/outer-writes.ts';
import { type Answer, Session } from '../session/session.ts';
import { SharedConnection } from '../session/shared-connection.ts';

export interface Sqlite3Result {
  readonly rows: Row[];
  readonly changes: number;
  readonly lastID: number | bigint;
}

export class Sqlite3Connection extends SharedConnection {
  readonly #client: Client;

  constructor(client: Client) {
    super(client, { isPooled: true, isFollowed: true });
    this.#client = client;
  }

  /** @param parameters The values themselves, or one array or object of them. */
  async query(sql: string, parameters: readonly unknown[]): Promise<Sqlite3Result> {
    const query = queryFor(sql, argumentsOf(parameters) as Arguments);
    const answer =
      query.kind === 'read'
        ? this.#read(query)
        : this.write(query, this.#afterOwn(sql, [query.kind]));
    const { columns, rows, changes, rowId = 0n } = await answer.catch(throwWithErrno);
    const rowOf = (cells: SqlValue[]) =>
      Object.fromEntries(columns.map(({ name }, at) => [name, cellOf(cells[at]!)]));
    return { rows: rows.map(rowOf), changes, lastID: exact(rowId) };
  }

  async exec(script: string): Promise<void> {
    const turn = this.#afterOwn(
      script,
      statementsOf(script).map(sql => kindOf(sql)),
    );
    return this.run('reserve', caller => this.session.runScript(script, caller), turn).catch(
      throwWithErrno,
    );
  }

  /**
   * Within a migration's nested transaction, Sequelize awaits a read of the schema on another connection, so that read must
   * not wait.
   */
  #read(query: Query): Promise<Answer> {
    const client = this.session.isInTransaction ? null : this.#client.unnested();
    if (client === null) return this.read(query, false, null);
    return new Session(client).execute(query, this.session);
  }

  /** As in libsqlClient(), a write waits here for its caller's transaction on another connection. */
  #afterOwn(sql: string, kinds: readonly string[]): Promise<void> | null {
    if (this.session.isInTransaction || !kinds.some(kind => WRITES.includes(kind))) return null;
    const own = followedTransaction(this.#client.source);
    const turn = own ? afterTransaction(this.#client, own, sql) : null;
    // Sequelize sends a ROLLBACK after a failed BEGIN.
    if (kinds.includes('boundary')) turn?.catch(() => (this.session.allowsRollback = true));
    return turn;
  }
}

function argumentsOf(parameters: readonly unknown[]): unknown {
  const [first = []] = parameters;
  if (parameters.length <= 1 && Array.isArray(first)) return first.map(boundValueOf);
  if (Object.prototype.toString.call(first) !== '[object Object]')
    return parameters.map(boundValueOf);
  return Object.fromEntries(
    Object.entries(first!).map(([name, value]) => [name, boundValueOf(value)]),
  );
}

/** Binds a whole number as an integer. As a float, 7 would be stored in a TEXT column as '7.0'. */
function boundValueOf(value: unknown = null): unknown {
  return Number.isSafeInteger(value) ? BigInt(value as number) : value;
}

function cellOf(value: SqlValue): SqlValue {
  return ArrayBuffer.isView(value) ? Buffer.from(value) : exact(value);
}

function throwWithErrno(error: unknown): never {
  throw error instanceof LibsqlError && error.rawCode
    ? Object.assign(error, { errno: error.rawCode & 0xff })
    : error;
}
