// Finds the queries that a read may run on the connection that writes, within its open transaction. Such a query can't write,
// and gives there what a read-only connection would give after the commit.

import { type Action, sqlite } from '../native.ts';
import { verbOf } from '../sql/tokens.ts';
import type { Connection } from './connection.ts';

const TEXTS_MAX = 500;
const CHARACTERS_MAX = 1024 * 1024;
/** Preparing a PRAGMA can already carry it out. */
const QUERIES = ['SELECT', 'VALUES', 'WITH'];
/** These use the state of a connection, or the writer has replaced them with slower ones (functions.ts). */
const SPECIAL_FUNCTIONS =
  /^(changes|last_insert_rowid|rtreecheck|fts3_tokenizer|random(blob)?|date|time|datetime|julianday|unixepoch|strftime|timediff|current_\w+)$/i;
const SPECIAL_TABLES = /^(pragma_|sqlite_temp_)/i;
/** A virtual table keeps a part of its state in memory until the commit, and its functions may write. */
const IS_VIRTUAL = `SELECT 1 FROM sqlite_schema WHERE name = ? COLLATE NOCASE AND type = 'table' AND rootpage = 0`;

export class PlainQueries {
  readonly writer: Connection;
  readonly #known = new Map<string, boolean>();
  #characters = 0;
  #schemaVersion: unknown = null;

  constructor(writer: Connection) {
    this.writer = writer;
  }

  /** Call it only between two commands, and without a draft: a rollback would use a version of the schema again. */
  includes(sql: string): boolean {
    if (typeof sql !== 'string') return false;
    const version = this.writer.schemaVersion();
    const isFull = this.#known.size === TEXTS_MAX || this.#characters > CHARACTERS_MAX;
    if (version !== this.#schemaVersion || isFull) {
      this.#known.clear();
      this.#characters = 0;
    }
    this.#schemaVersion = version;
    if (!this.#known.has(sql)) {
      this.#known.set(sql, this.#examine(sql));
      this.#characters += sql.length;
    }
    return this.#known.get(sql)!;
  }

  #examine(sql: string): boolean {
    if (!QUERIES.includes(verbOf(sql))) return false;
    return this.writer.actionsOf(sql)?.every(action => this.#isPlain(action)) ?? false;
  }

  #isPlain([code, table, name, schema]: Action): boolean {
    const { constants } = sqlite();
    if (code === constants['SQLITE_FUNCTION']) return !SPECIAL_FUNCTIONS.test(name!);
    if (code !== constants['SQLITE_READ'])
      return code === constants['SQLITE_SELECT'] || code === constants['SQLITE_RECURSIVE'];
    const isSpecial = schema === 'temp' || SPECIAL_TABLES.test(table!);
    return !isSpecial && this.writer.own(IS_VIRTUAL).get(table) === undefined;
  }
}
