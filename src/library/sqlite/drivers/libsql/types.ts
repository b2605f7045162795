// The interface of @libsql/client. It is declared here, so that these types need no other package.

import type { Arguments, BatchStatement, LibsqlStatement, Value } from '../session/arguments.ts';

export type IntMode = 'number' | 'bigint' | 'string';
export type TransactionMode = 'write' | 'read' | 'deferred';
export interface LibsqlRow {
  length: number;
  [index: number]: Value;
  [name: string]: Value;
}

export interface ResultSet {
  columns: string[];
  /** The declared type of each column, or the empty string for an expression. */
  columnTypes: string[];
  rows: LibsqlRow[];
  rowsAffected: number;
  lastInsertRowid: bigint | undefined;
  toJSON(): unknown;
}

export interface LibsqlTransaction {
  readonly closed: boolean;
  execute(statement: LibsqlStatement, args?: Arguments): Promise<ResultSet>;
  batch(statements: BatchStatement[]): Promise<ResultSet[]>;
  executeMultiple(script: string): Promise<void>;
  commit(): Promise<void>;
  rollback(): Promise<void>;
  close(): void;
}

/** A client that fits wherever a `Client` of @libsql/client is expected. */
export interface LibsqlClient {
  readonly closed: boolean;
  readonly protocol: string;
  execute(statement: LibsqlStatement, args?: Arguments): Promise<ResultSet>;
  /** Runs the statements as one transaction. */
  batch(statements: BatchStatement[], mode?: TransactionMode): Promise<ResultSet[]>;
  /** As batch(), with foreign keys off. */
  migrate(statements: BatchStatement[]): Promise<ResultSet[]>;
  /** Takes the cluster's write lock, except in the mode `read`, or in the mode `deferred` with the option `deferredBegin`. */
  transaction(mode?: TransactionMode): Promise<LibsqlTransaction>;
  /** Commits each statement by itself, unless the script has BEGIN and COMMIT. */
  executeMultiple(script: string): Promise<void>;
  /** Does nothing, because reads are always current. */
  sync(): Promise<undefined>;
  /** Rolls the open transactions back. The node keeps running. */
  close(): void;
  reconnect(): void;
}
