// The state of a session's open transaction.

import type { Query } from '../../engine/query.ts';
import { savepointOf } from '../../sql/control-statements.ts';
import type { TransactionClient } from '../client.ts';
import type { ReadTransaction } from '../read-transaction.ts';
import type { DeferredTransaction } from './deferred-transaction.ts';

export interface Transaction {
  /** Null until the transaction has the write lock or a snapshot. */
  client: TransactionClient | ReadTransaction | DeferredTransaction | null;
  readonly isReadOnly: boolean;
  /** If true, the release of the first savepoint commits the transaction. */
  readonly beganWithSavepoint: boolean;
  readonly savepoints: string[];
  /** The last statement. Each statement is a new object, so a comparison by identity shows whether the transaction is idle. */
  last: Pick<Query, 'sql'>;
  /**
   * Set when the transaction was aborted, or its BEGIN or COMMIT has failed. Every statement but ROLLBACK then gets this
   * error.
   */
  failure: unknown;
  hasReportedFailure: boolean;
  /** The calls of Session.whenEnded() that wait. Each gets the error that has aborted the transaction, if there is one. */
  readonly waiters: ((error?: unknown) => void)[];
  end(commits: boolean): Promise<void>;
}

export function foldedName(name: string): string {
  return name.replace(/[A-Z]/g, letter => letter.toLowerCase());
}

export function releasesFirstSavepoint(open: Transaction, { kind, sql }: Query): boolean {
  if (kind !== 'savepoint' || !open.beganWithSavepoint) return false;
  const { verb, name } = savepointOf(sql)!;
  return verb === 'RELEASE' && open.savepoints.lastIndexOf(foldedName(name)) === 0;
}
