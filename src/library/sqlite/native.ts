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
  close(): void;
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
  loaded ??= { ...(process.getBuiltinModule('node:sqlite') as unknown as NativeModule) };
  const { setAuthorizer, serialize } = loaded.DatabaseSync?.prototype ?? {};
  if (setAuthorizer !== undefined && serialize !== undefined) return loaded;
  throw invalid(
    nodeVersionProblem() ??
      'kontiki/sqlite needs the node:sqlite of Node 26, which this runtime lacks. Run it on Node, or use objectMachine().',
  );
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

/**
 * Whether an error may come from a virtual table. Such an error may depend on the layout of an index, which differs between
 * nodes.
 */
export function isOfVirtualTable(error: unknown): boolean {
  const { errcode = 0 } = (error ?? {}) as { readonly errcode?: number };
  return errcode === CORRUPT_VIRTUAL_TABLE || SELF_CONFLICTS.includes(errcode & 0xff);
}
