// The prepared statements of a connection, by their text, within a bound on their memory.

import type { UserStatement } from './user-statement.ts';

const STATEMENTS_MAX = 500;
const BYTES_MAX = 16 * 1024 * 1024;

export class StatementCache {
  /** Oldest first. */
  readonly #entries = new Map<string, { readonly statement: UserStatement; bytes: number }>();
  #bytes = 0;

  get(sql: string): UserStatement | undefined {
    return this.#entries.get(sql)?.statement;
  }

  /** Adds a statement, or updates its size. This one stays even if it alone exceeds the bound. */
  keep(sql: string, statement: UserStatement): void {
    if (this.get(sql) !== statement) {
      this.#remove(sql);
      this.#entries.set(sql, { statement, bytes: 0 });
    }
    const entry = this.#entries.get(sql)!;
    this.#bytes += statement.bytes - entry.bytes;
    entry.bytes = statement.bytes;
    for (const other of this.#entries.keys()) {
      if (this.#bytes <= BYTES_MAX && this.#entries.size <= STATEMENTS_MAX) return;
      if (other !== sql) this.#remove(other);
    }
  }

  clear(): void {
    for (const sql of this.#entries.keys()) this.#remove(sql);
  }

  #remove(sql: string): void {
    const entry = this.#entries.get(sql);
    if (entry === undefined) return;
    this.#entries.delete(sql);
    this.#bytes -= entry.bytes;
    entry.statement.close();
  }
}
