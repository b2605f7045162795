// A prepared statement of the user, with the check of the row ids that it writes. After the largest row id, SQLite picks
// ids at random, so that nodes would differ. With AUTOINCREMENT it reports a full disk instead, which would stop them all.

import type { NativeDatabase, NativeStatement } from './native.ts';

/** Leaves room for the rows that one statement can add after it. */
const ROW_ID_LIMIT = '9223000000000000000';
/** Virtual tables are left to last_insert_rowid(). */
const HAS_ROW_IDS = `SELECT 1 FROM pragma_table_list(?) WHERE schema = 'main' AND type = 'table' AND NOT wr`;
/** A column whose update changes no row id. */
const IS_PLAIN_COLUMN = `SELECT 1 FROM pragma_table_info(?1)
  WHERE name = ?2 AND NOT pk AND name <> 'ROWID' AND ?1 <> 'sqlite_sequence'`;

export class RowIdError extends Error {
  constructor() {
    super('an INTEGER PRIMARY KEY must be below 9,223,000,000,000,000,000.');
  }
}

export class UserStatement {
  native!: NativeStatement;
  /** The table that it would drop. */
  dropped: string | null = null;
  /** The tables and columns that it has been compiled to write, also through triggers and foreign keys. */
  readonly #written = new Map<string, Set<string | null>>();
  /** Null if it can't set a row id, and undefined until that is known. */
  #check: NativeStatement | null | undefined;

  /** @param column Null for an insert. */
  writes(table: string, column: string | null): void {
    this.#written.set(table, (this.#written.get(table) ?? new Set<string | null>()).add(column));
  }

  /** Call it when the tables may have changed since the last check. */
  forgetCheck(): void {
    this.#check = undefined;
  }

  checkRowIds(db: NativeDatabase): void {
    if (this.#written.size === 0) return;
    if (this.#check === undefined) this.#check = this.#prepareCheck(db);
    if (this.#check?.get() !== undefined) throw new RowIdError();
  }

  #prepareCheck(db: NativeDatabase): NativeStatement | null {
    const isPlain = db.prepare(IS_PLAIN_COLUMN);
    const tables = [...this.#written]
      .filter(([table, columns]) => [...columns].some(column => !isPlain.get(table, column)))
      .map(([table]) => table);
    return tables.length === 0 ? null : db.prepare(checkOf(db, tables));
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
