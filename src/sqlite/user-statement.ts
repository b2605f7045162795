// A prepared statement of the user, with the check of the row ids that it writes. After the largest row id, SQLite picks
// ids at random, so that nodes would differ. With AUTOINCREMENT it reports a full disk instead, which would stop them all.

import type { NativeDatabase, NativeStatement } from './native.ts';

/** Leaves room for the rows that one statement can add after it. */
const ROW_ID_LIMIT = '9223000000000000000';
/** Virtual tables are left to last_insert_rowid(). */
const HAS_ROW_IDS = `SELECT 1 FROM pragma_table_list(?) WHERE schema = 'main' AND type = 'table' AND NOT wr`;

export class RowIdError extends Error {
  constructor() {
    super('an INTEGER PRIMARY KEY must be below 9,223,000,000,000,000,000.');
  }
}

export class UserStatement {
  native!: NativeStatement;
  /** The table that it would drop. */
  dropped: string | null = null;
  /** The tables that it has been compiled to insert into or update, also through triggers and foreign keys. */
  readonly #written = new Set<string>();
  #check: NativeStatement | null = null;

  writes(table: string): void {
    this.#written.add(table);
  }

  /** Call it when the tables may have changed since the last check. */
  forgetCheck(): void {
    this.#check = null;
  }

  checkRowIds(db: NativeDatabase): void {
    if (this.#written.size === 0) return;
    this.#check ??= db.prepare(checkOf(db, [...this.#written]));
    if (this.#check.get() !== undefined) throw new RowIdError();
  }
}

function checkOf(db: NativeDatabase, tables: readonly string[]): string {
  const hasRowIds = db.prepare(HAS_ROW_IDS);
  const largest = tables.filter(table => hasRowIds.get(table) !== undefined).map(largestIdIn);
  const conditions = ['last_insert_rowid()', ...largest].map(id => `${id} >= ${ROW_ID_LIMIT}`);
  return `SELECT 1 WHERE ${conditions.join(' OR ')}`;
}

function largestIdIn(table: string): string {
  const id = table === 'sqlite_sequence' ? 'CAST(seq AS INTEGER)' : '_rowid_';
  return `(SELECT max(${id}) FROM main."${table.replaceAll('"', '""')}")`;
}
