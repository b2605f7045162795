// A prepared statement of the user, with the check of the row ids that it writes. After the largest row id, SQLite picks
// ids at random, so that nodes would differ. With AUTOINCREMENT it reports a full disk instead, which would stop them all.

import type { SqlParameters } from '../database.ts';
import type { NativeDatabase, NativeStatement, ResultColumn } from '../native.ts';
import { keywordsIn, quoted } from '../sql/tokens.ts';

/** Leaves room for the rows that one statement can add after it. */
const ROW_ID_LIMIT = '9223000000000000000';
/** Virtual tables are left to last_insert_rowid(). */
const HAS_ROW_IDS = `SELECT 1 FROM pragma_table_list(?) WHERE schema = 'main' AND type = 'table' AND NOT wr`;
/** A column whose update changes no row id. */
const IS_PLAIN_COLUMN = `SELECT 1 FROM pragma_table_info(?1)
  WHERE name = ?2 AND NOT pk AND name <> 'ROWID' AND ?1 <> 'sqlite_sequence'`;

const ROW_ID_MAX = '9223372036854775807';
const ROW_ID_TEXT = 'an INTEGER PRIMARY KEY must be below 9,223,000,000,000,000,000.';
const UNGUARDED_TABLES = `SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND sql LIKE '%AUTOINCREMENT%'
  AND name NOT IN (SELECT tbl_name FROM sqlite_temp_schema WHERE type = 'trigger')`;

/** Estimates of a statement's memory. An action, such as the read of a column, may come from a view or a trigger. */
const BYTES_PER_CHARACTER = 48;
const BYTES_PER_ACTION = 128;

interface OwnStatements {
  readonly native: NativeDatabase;
  own(sql: string): NativeStatement;
}

let triggers = 0;

/**
 * Gives each table with AUTOINCREMENT a temporary trigger, which refuses a row before SQLite runs out of ids. A check after
 * the statement would be too late, because that error ends the whole transaction.
 */
export function guardSequences(db: NativeDatabase): void {
  for (const { name, sql } of db.prepare(UNGUARDED_TABLES).all() as {
    name: string;
    sql: string;
  }[]) {
    if (!/\bAUTOINCREMENT\b/i.test(keywordsIn(sql)) || !db.prepare(HAS_ROW_IDS).get(name)) continue;
    // An upsert could exhaust a sequence in 0.6. The id is -1 while SQLite has yet to choose it.
    const exhausted = `SELECT 1 FROM sqlite_sequence WHERE name = '${name.replaceAll("'", "''")}' AND seq = ${ROW_ID_MAX}`;
    const orExhausted = db.prepare(exhausted).get()
      ? `OR (NEW._rowid_ = -1 AND EXISTS (${exhausted}))`
      : '';
    db.exec(`CREATE TEMP TRIGGER "row id limit ${++triggers}" BEFORE INSERT ON main.${quoted(name)}
      WHEN NEW._rowid_ >= ${ROW_ID_LIMIT} ${orExhausted} BEGIN SELECT RAISE(ABORT, '${ROW_ID_TEXT}'); END`);
  }
}

/** Whether the error comes from a trigger of guardSequences(). A trigger can raise nothing but a text. */
export function isFromSequenceGuard(error: unknown): boolean {
  return (error as Error | null)?.message === ROW_ID_TEXT;
}

export class RowIdError extends Error {
  constructor() {
    super(ROW_ID_TEXT);
  }
}

export class UserStatement {
  native!: NativeStatement;
  /** The table that it would drop. */
  dropped: string | null = null;
  /** For ANALYZE: the tables that it must skip, because their rows differ between nodes. */
  unanalyzed: readonly string[] | null = null;
  createsTable = false;
  changesStatistics = false;
  setsRank = false;
  hasColumns = false;
  /** Whether it may change the schema. */
  isDefinition = false;
  hasFailedToBind = false;
  textLength = 0;
  #actions = 0;
  /** SQLite keeps the values of a run until the next one. This is the largest size so far. */
  #valueBytes = 0;
  #returnsArrays = false;
  #readsBigInts = false;
  /** The tables and columns that it has been compiled to write, also through triggers and foreign keys. */
  readonly #written = new Map<string, Set<string | null>>();
  /** Null if it can't set a row id, and undefined until that is known. */
  #check: NativeStatement | null | undefined;
  #columns: ResultColumn[] | undefined;

  /** Read it after a run, for which SQLite may have prepared the statement again. */
  get columns(): readonly ResultColumn[] {
    this.#columns ??= this.native.columns().map(({ name, type }) => ({ name, type }));
    return this.#columns;
  }

  get bytes(): number {
    return (
      BYTES_PER_CHARACTER * this.textLength + BYTES_PER_ACTION * this.#actions + this.#valueBytes
    );
  }

  countAction(): void {
    if (this.textLength === 0) this.#actions += 1;
  }

  prepared(native: NativeStatement, textLength: number): void {
    this.native = native;
    this.textLength = textLength;
  }

  /** Returns whether `bytes` has grown. */
  countValues(parameters: SqlParameters): boolean {
    const before = this.#valueBytes;
    this.#valueBytes = Math.max(before, bytesOf(parameters));
    return this.#valueBytes > before;
  }

  close(): void {
    this.native.close();
    this.#check?.close();
  }

  /** Call it before each run, because a statement is cached by its text, for callers with other options too. */
  withOptions(returnsArrays: boolean, readsBigInts: boolean): NativeStatement {
    if (returnsArrays !== this.#returnsArrays) this.native.setReturnArrays(returnsArrays);
    if (readsBigInts !== this.#readsBigInts) this.native.setReadBigInts(readsBigInts);
    this.#returnsArrays = returnsArrays;
    this.#readsBigInts = readsBigInts;
    return this.native;
  }

  /** @param column Null for an insert. */
  writes(table: string, column: string | null): void {
    this.#written.set(table, (this.#written.get(table) ?? new Set<string | null>()).add(column));
  }

  /** Call it when the tables may have changed since the last run. */
  forgetSchema(): void {
    this.#check = this.#columns = undefined;
  }

  checkRowIds(db: OwnStatements): void {
    if (this.#written.size === 0 || this.#check === null || !db.native.isTransaction) return;
    if (this.#check === undefined) this.#check = this.#prepareCheck(db);
    if (this.#check?.get() !== undefined) throw new RowIdError();
  }

  #prepareCheck(db: OwnStatements): NativeStatement | null {
    const isPlain = db.own(IS_PLAIN_COLUMN);
    const tables = [...this.#written]
      .filter(([table, columns]) => [...columns].some(column => !isPlain.get(table, column)))
      .map(([table]) => table);
    return tables.length === 0 ? null : db.native.prepare(checkOf(db, tables));
  }
}

function bytesOf(values: readonly unknown[]): number {
  let bytes = 0;
  for (const value of values) {
    if (typeof value === 'string') bytes += 2 * value.length;
    else if (ArrayBuffer.isView(value)) bytes += value.byteLength;
    else if (typeof value === 'object' && value !== null) bytes += bytesOf(Object.values(value));
  }
  return bytes;
}

function checkOf(db: OwnStatements, tables: readonly string[]): string {
  const hasRowIds = db.own(HAS_ROW_IDS);
  const largest = tables.filter(table => hasRowIds.get(table) !== undefined).map(largestIdIn);
  const conditions = ['last_insert_rowid()', ...largest].map(id => `${id} >= ${ROW_ID_LIMIT}`);
  return `SELECT 1 WHERE ${conditions.join(' OR ')}`;
}

function largestIdIn(table: string): string {
  const id = table === 'sqlite_sequence' ? 'CAST(seq AS INTEGER)' : '_rowid_';
  return `(SELECT max(${id}) FROM main.${quoted(table)})`;
}
