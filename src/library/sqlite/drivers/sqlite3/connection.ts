// A connection of an ORM's pool, below the interface of the package `sqlite3`.

import type { Query } from '../../engine/query.ts';
import { kindOf, statementsOf } from '../../sql/statements.ts';
import type { Client } from '../client.ts';
import { followedTransaction } from '../session/followed-transaction.ts';
import { afterTransaction, WRITES } from '../session/outer-writes.ts';
import { type Answer, Session } from '../session/session.ts';
import { SharedConnection } from '../session/shared-connection.ts';
import { queryWith } from './values.ts';

export class Sqlite3Connection extends SharedConnection {
  readonly #client: Client;

  constructor(client: Client, isShared = (): boolean => false) {
    super(client, { isPooled: true, isFollowed: true, isShared });
    this.#client = client;
  }

  async answer(sql: string, parameters: readonly unknown[], isFirstOnly = false): Promise<Answer> {
    const query = queryWith(sql, parameters);
    return await (query.kind === 'read'
      ? this.#read({ ...query, isFirstOnly })
      : this.write(query, this.#afterOwn(sql, [query.kind])));
  }

  async exec(script: string): Promise<void> {
    const turn = this.#afterOwn(
      script,
      statementsOf(script).map(sql => kindOf(sql)),
    );
    return this.run('reserve', caller => this.session.runScript(script, caller), turn);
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
