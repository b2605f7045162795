// The public types of the clients of a sqliteDatabase(), and their sources.

import { invalid } from '../../../core/base/check-options.ts';
import type { DevCluster } from '../../node/dev/dev-cluster.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import type { TransactionScope } from '../../node/transactions/open-transaction.ts';
import type { TransactionOptions } from '../../node/transactions/request.ts';
import type { Row, SqlParameters, SqlValue } from '../database.ts';
import type { SqlDraft } from '../machine/drafts.ts';
import type { SqliteDatabase } from '../machine/sqlite-database.ts';

/** A node, or a devCluster(), which uses any of its running nodes. */
export type SqlNode<M extends AnyStateMachine = SqliteDatabase> = KontikiNode<M> | DevCluster<M>;

/** A node, a devCluster() or a testCluster(). */
export type SqlSource =
  SqlNode | { readonly nodes: KontikiNode<SqliteDatabase>[]; tick(ms: number): Promise<void> };

export interface RunResult {
  readonly changes: number;
  readonly lastInsertRowid: number | bigint;
}

/** Runs SQL. An integer in a row is a number, or a BigInt if it is beyond 2^53. */
export interface SqlClient {
  /** Resolves to the first row. */
  get<R = Row>(sql: string, ...parameters: SqlParameters): Promise<R | undefined>;
  all<R = Row>(sql: string, ...parameters: SqlParameters): Promise<R[]>;
  /** Resolves to the rows as arrays. */
  values<R = SqlValue[]>(sql: string, ...parameters: SqlParameters): Promise<R[]>;
  run(sql: string, ...parameters: SqlParameters): Promise<RunResult>;
  /** Runs any number of statements without parameters, all or none. */
  exec(script: string): Promise<void>;
  /**
   * Runs the callback at most once, while no other transaction runs in the cluster, and resolves to its result when its
   * writes are committed. If it throws, they are rolled back. Within a transaction, this makes a savepoint.
   */
  transaction<T>(
    callback: (transaction: SqlClient) => T | PromiseLike<T>,
    options?: TransactionOptions,
  ): Promise<T>;
}

export function nodeOf<M extends AnyStateMachine>(source: SqlNode<M>): KontikiNode<M> {
  if (typeof source?.read !== 'function')
    throw invalid('pass the node that joinCluster() resolves to, or a devCluster().');
  return 'pickNode' in source ? source.pickNode() : source;
}

/** Logs a warning on the source's node. It has no effect on a devCluster() whose nodes have all stopped. */
export function warnOn(source: SqlNode, text: string): void {
  ('pickNode' in source ? source.nodes[0] : source)?.inspector.warn(text);
}

export type Scope = TransactionScope<SqlDraft>;
