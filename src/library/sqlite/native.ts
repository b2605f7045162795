// The part of `node:sqlite` that Kontiki uses. It is loaded when it is first needed, because bundlers and other runtimes
// may lack it.

import { invalid } from '../../core/base/check-options.ts';
import { nodeVersionProblem } from '../../core/base/system-node-version.ts';
import type { Row, SqlParameters, SqlValue } from './database.ts';

export interface ResultColumn {
  name: string;
  type: string | null;
}

export interface NativeStatement {
  readonly sourceSQL: string;
  get(...parameters: SqlParameters): Row | undefined;
  all(...parameters: SqlParameters): Row[];
  iterate(...parameters: SqlParameters): IterableIterator<Row>;
  run(...parameters: SqlParameters): { changes: number | bigint; lastInsertRowid: number | bigint };
  columns(): (ResultColumn & { table: string | null; column: string | null })[];
  setReturnArrays(enabled: boolean): void;
  setReadBigInts(enabled: boolean): void;
  /** Missing in Node 26.1. */
  close?(): void;
}

/** SQLite's code of the action, two names that depend on it, and the name of the database. */
export type Action = [
  code: number,
  first: string | null,
  second: string | null,
  schema: string | null,
  trigger?: string | null,
];

export interface NativeDatabase {
  readonly isOpen: boolean;
  readonly isTransaction: boolean;
  prepare(sql: string): NativeStatement;
  exec(sql: string): void;
  function(
    name: string,
    options: { varargs: boolean; useBigIntArguments?: boolean; deterministic?: boolean },
    run: (...values: SqlValue[]) => SqlValue,
  ): void;
  setAuthorizer(authorizer: (...action: Action) => number): void;
  serialize(): Uint8Array;
  deserialize(bytes: Uint8Array): void;
  close(): void;
}

interface NativeModule {
  readonly DatabaseSync: {
    readonly prototype: Partial<NativeDatabase>;
    new (
      path: string | URL,
      options?: { readOnly?: boolean; timeout?: number; defensive?: boolean },
    ): NativeDatabase;
  };
  readonly constants: Readonly<Record<string, number>>;
  backup(
    source: NativeDatabase,
    path: string,
    options: {
      rate: number;
      progress(pages: { totalPages: number; remainingPages: number }): void;
    },
  ): Promise<number>;
}

let loaded: NativeModule | undefined;

export function sqlite(): NativeModule {
  loaded ??= { ...(process.getBuiltinModule('node:sqlite') as NativeModule) };
  const { setAuthorizer, serialize } = loaded.DatabaseSync?.prototype ?? {};
  if (setAuthorizer !== undefined && serialize !== undefined) return loaded;
  throw invalid(
    nodeVersionProblem() ??
      'kontiki/sqlite needs the node:sqlite of Node 26, which this runtime lacks. Run it on Node, or use objectMachine().',
  );
}

/**
 * Frees a statement of about this size. Without close() only the garbage collector does that, which does not know the
 * size. It does count a buffer, whose pages take no memory while they are unused.
 */
export function closeStatement(statement: NativeStatement, bytes: number): void {
  if (statement.close) statement.close();
  else Object.assign(statement, { weight: Buffer.allocUnsafeSlow(bytes) });
}

let hasStaleColumns: boolean | undefined;

/**
 * In Node 26.1, all() counts the columns before SQLite prepares the statement again for a changed schema. So `SELECT *`
 * would depend on what a node has cached. iterate() is right there, but slower.
 */
export function allRows(statement: NativeStatement, parameters: SqlParameters): Row[] {
  hasStaleColumns ??= missesNewColumn();
  if (!hasStaleColumns) return statement.all(...parameters);
  const rows = statement.iterate(...parameters);
  try {
    return [...rows];
  } finally {
    rows.return?.();
  }
}

function missesNewColumn(): boolean {
  const db = new (sqlite().DatabaseSync)(':memory:');
  try {
    db.exec('CREATE TABLE t AS SELECT 1 AS a');
    const statement = db.prepare('SELECT * FROM t');
    db.exec('ALTER TABLE t ADD b');
    return !('b' in statement.all()[0]!);
  } finally {
    db.close();
  }
}

export const SQLITE_ERROR = 1;
export const SQLITE_CONSTRAINT = 19;
/** A full-text index that does not match its content table. That is a mistake in the user's SQL, and no damage. */
const CORRUPT_VIRTUAL_TABLE = 267;

/** ABORT and LOCKED: a statement writes to a virtual table while it reads it. No other connection is involved. */
const SELF_CONFLICTS = [4, 6];

/** SQLite's primary result code; null for any other error. */
export function resultCodeOf(error: unknown): number | null {
  const { errcode } = (error ?? {}) as { readonly errcode?: unknown };
  if (typeof errcode !== 'number') return null;
  return isOfVirtualTable(error) ? SQLITE_ERROR : errcode & 0xff;
}

/** Such an error may depend on the layout of an index, which differs between nodes. */
export function isOfVirtualTable(error: unknown): boolean {
  const { errcode = 0 } = (error ?? {}) as { readonly errcode?: number };
  return errcode === CORRUPT_VIRTUAL_TABLE || SELF_CONFLICTS.includes(errcode & 0xff);
}
