// withRequest(): carries a RequestScope to the reads of every driver.

import { AsyncLocalStorage } from 'node:async_hooks';
import { invalid } from '../../../core/base/check-options.ts';
import { RequestScope } from '../../node/transactions/request-scope.ts';
import { writerOf } from '../../node/transactions/writer.ts';
import type { SqliteDatabase } from '../machine/sqlite-database.ts';
import { outsideMigration } from './migrator.ts';
import type { SqlNode } from './sql-client.ts';

const current = new AsyncLocalStorage<RequestScope<SqliteDatabase>>();

/**
 * Runs the callback as one request, and returns its result. SQL reads that directly follow a result usually do not wait for
 * the cluster. Each read sees all writes that were acknowledged before this call and those of this node, and never an
 * earlier state than the last. After a second, all reads are linearizable again. A request takes no part in withMigrationLock().
 */
export function withRequest<T>(node: SqlNode, callback: () => T): T {
  const isNode = typeof node?.read === 'function';
  if (!isNode || typeof callback !== 'function' || !('pickNode' in node || writerOf(node) !== null))
    throw invalid(
      'withRequest(node, callback) needs a node whose `machine` is sqliteDatabase(), and a function.',
    );
  if (!('pickNode' in node))
    return current.run(new RequestScope(node), outsideMigration<T>, callback);
  const writers = node.nodes.flatMap(one => writerOf(one) ?? []);
  // The calls of a devCluster() may go to any node.
  for (const { results } of writers) results.requestBegins();
  return writers.length === 0 ? callback() : withRequest(node.pickNode(), callback);
}

export function currentRequest(): object | undefined {
  return current.getStore();
}

export function requestScopeOf(node: SqlNode): RequestScope<SqliteDatabase> | null {
  const scope = current.getStore();
  return scope?.node === node ? scope : null;
}
