// Filters the PRAGMAs with which Sequelize and the pools of Knex set up each new connection.

import { pragmaOf } from '../../sql/control-statements.ts';
import { kindOf, statementsOf } from '../../sql/statements.ts';
import { tuningOf } from '../../sql/tuning.ts';
import type { Client } from '../client.ts';

const MAY_SET_KEY = /\bPRAGMA\b.{0,20}\bkey\b/is;
const warned = new WeakSet<object>();

export class SetUp {
  readonly #client: Client;
  #hasQueried = false;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Returns the text without the statements that must not run. Call it in the order of the calls, not of their runs. */
  filter(sql: string): string {
    if (typeof sql !== 'string' || (this.#hasQueried && !MAY_SET_KEY.test(sql))) return sql;
    const statements = statementsOf(sql);
    const kept = statements.filter(statement => this.#runs(statement));
    return kept.length === statements.length ? sql : kept.join('\n');
  }

  #runs(sql: string): boolean {
    if (pragmaOf(sql)?.name === 'key') {
      this.#warnOfKey();
      return false;
    }
    // A connection begins with foreign keys on. Within withMigrationLock(), this would turn them on for the migrator too.
    if (kindOf(sql) === 'keysOn') return this.#hasQueried;
    this.#hasQueried ||= tuningOf(sql) === null && kindOf(sql) !== 'ignored';
    return true;
  }

  #warnOfKey(): void {
    const client = this.#client;
    if (warned.has(client)) return;
    warned.add(client);
    client.warn(
      'the password or PRAGMA key of sqlite3Driver() is ignored, and the database is not encrypted. Leave it out, and encrypt the disk if you need that. This is logged once.',
    );
  }
}
