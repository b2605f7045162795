// Keeps the schema and the statistics that a connection holds in memory equal to those that a new connection would
// load. Otherwise a running node and a restarted one would choose different indexes, and so change different rows.
//
// SQLite does not do that itself. It keeps statistics that a rollback has removed, and FTS5 keeps its ranking function.
// A new index ignores the stored statistics of its name until the schema is loaded again.

import type { UserStatement } from './user-statement.ts';

export interface SchemaHost {
  hasStatistics(): boolean;
  flushVirtualTables(): void;
  /** Makes SQLite load the schema again, and connect again to its virtual tables. */
  reset(): void;
  forgetStatements(): void;
}

export class LoadedSchema {
  readonly #host: SchemaHost;
  #isFormat8 = false;
  /** Whether the schema has changed since the last reset. */
  #isStale = false;
  /** The changes of the open transaction. A ranking function counts as statistics. */
  #hasNewSchema = false;
  #hasNewStatistics = false;

  constructor(host: SchemaHost) {
    this.#host = host;
  }

  /** In cluster format 8, statements must have the effects that they have in release 0.7. */
  get isFormat8(): boolean {
    return this.#isFormat8;
  }

  /** Call it before a transaction or a command. */
  useFormat(isFormat8: boolean): void {
    this.#isFormat8 = isFormat8;
    this.#refresh();
  }

  schemaChanged(): void {
    this.#isStale = this.#hasNewSchema = true;
    this.#host.forgetStatements();
    this.#refresh();
  }

  /** Also call it for a statement that has failed. */
  ran({ changesStatistics, setsRank }: UserStatement): void {
    this.#hasNewStatistics ||= changesStatistics || setsRank;
    if (!changesStatistics) return;
    if (this.#isFormat8) this.#host.reset();
    else this.#reload();
  }

  /** Call it after SAVEPOINT and RELEASE of the user. */
  savepointChanged(): void {
    if (this.#isFormat8 && this.#hasNewStatistics) this.#reload();
  }

  rolledBack(): void {
    if (this.#hasNewSchema) this.#host.forgetStatements();
    if (this.#hasNewStatistics) this.#reload();
  }

  /** Call it after COMMIT and ROLLBACK. Returns whether the transaction has changed the schema or the statistics. */
  transactionEnded(): boolean {
    const hasChanged = this.#hasNewSchema || this.#hasNewStatistics;
    this.rolledBack();
    this.#hasNewSchema = this.#hasNewStatistics = false;
    return hasChanged;
  }

  #refresh(): void {
    if (!this.#isStale || this.#isFormat8) return;
    this.#isStale = false;
    if (!this.#host.hasStatistics()) return;
    // After a reset, SQLite no longer knows that a rollback must undo the change in its memory too.
    this.#hasNewStatistics = true;
    this.#reload();
  }

  /** Rows that a full-text table still buffers would be written later, over the index of its new connection. */
  #reload(): void {
    this.#host.flushVirtualTables();
    this.#host.reset();
  }
}
