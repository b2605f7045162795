// The database as commands and reads see it: the part of `node:sqlite` that leaves no statement or transaction open.

export type SqlValue = null | number | bigint | string | Uint8Array;

/** Values for `?`, after an optional object with those for `:name`. */
export type SqlParameters =
  | (SqlValue | boolean)[]
  | [named: Readonly<Record<string, SqlValue | boolean>>, ...(SqlValue | boolean)[]];

export type Row = Record<string, SqlValue>;

export interface Statement<R = Row> {
  /** Returns the first row. */
  get(...parameters: SqlParameters): R | undefined;
  all(...parameters: SqlParameters): R[];
  /** `lastInsertRowid` is a bigint only above 2^53. */
  run(...parameters: SqlParameters): { changes: number; lastInsertRowid: number | bigint };
}

export interface PrepareOptions {
  /** Rows are arrays, so that columns of the same name do not hide each other. */
  readonly returnArrays?: boolean;
  /** Integers in rows are BigInts. Without this, one beyond 2^53 is an error. */
  readonly readBigInts?: boolean;
}

export interface Database {
  /** Returns one statement. Statements are cached by their text, so call this wherever you need one. */
  prepare<R = Row>(sql: string, options?: PrepareOptions): Statement<R>;
  /** Runs any number of statements without parameters. */
  exec(sql: string): void;
}
