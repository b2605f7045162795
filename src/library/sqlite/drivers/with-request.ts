// withRequest(): carries a RequestScope to the reads of every driver.

import { AsyncLocalStorage } from 'node:async_hooks';
import {
  checkBoolean,
  checkNames,
  checkNumber,
  invalid,
} from '../../../core/base/check-options.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { RequestScope } from '../../node/runtime/request-scope.ts';
import { writerOf } from '../../node/transactions/writer.ts';
import type { SqliteDatabase } from '../machine/sqlite-database.ts';
import { outsideMigration } from './migrator.ts';
import type { SqlNode } from './sql-client.ts';

const current = new AsyncLocalStorage<RequestScope<SqliteDatabase>>();
const deferredBegins = new WeakMap<object, boolean>();

export interface RequestOptions {
  /**
   * Refuses the request with `OVERLOADED` if its first result would wait for longer behind those of other requests. A request
   * that has had a result or begun a write goes on. By default there is no such limit.
   */
  readonly timeoutMs?: number | undefined;
  /** Takes the place of the drivers' option `deferredBegin` within this request, for instance for GET and HEAD alone. */
  readonly deferredBegin?: boolean | undefined;
}

/**
 * Runs the callback as one request, and returns its result. SQL reads that directly follow a result usually do not wait for
 * the cluster. Each read sees all writes that were acknowledged before this call and those of this node, and never an
 * earlier state than the last. A second after the first result, all reads are linearizable again. A request takes no part in withMigrationLock().
 */
export function withRequest<T>(node: SqlNode, callback: () => T, options: RequestOptions = {}): T {
  const isNode = typeof node?.read === 'function';
  if (!isNode || typeof callback !== 'function' || !('pickNode' in node || writerOf(node) !== null))
    throw invalid(
      'withRequest(node, callback) needs a node whose `machine` is sqliteDatabase(), and a function.',
    );
  checkNames(options, ['timeoutMs', 'deferredBegin']);
  const { timeoutMs, deferredBegin = deferredBeginOfRequest() } = options;
  checkBoolean('deferredBegin', deferredBegin);
  if (timeoutMs !== undefined) checkNumber('timeoutMs', timeoutMs, timeoutMs > 0, 'positive');
  if (!('pickNode' in node)) {
    const scope = new RequestScope(node, { timeoutMs, outer: current.getStore() });
    if (deferredBegin !== undefined) deferredBegins.set(scope, deferredBegin);
    return current.run(scope, outsideMigration<T>, callback);
  }
  const writers = node.nodes.flatMap(one => writerOf(one) ?? []);
  // The calls of a devCluster() may go to any node.
  for (const { results } of writers) results.requestBegins();
  return writers.length === 0 ? callback() : withRequest(node.pickNode(), callback, options);
}

/** Runs the callback as a new request with the overload control of withRequest(). All its reads are linearizable. */
export function withLinearizableRequest(
  node: KontikiNode<SqliteDatabase>,
  callback: () => void,
  timeoutMs: number,
): void {
  const scope = new RequestScope(node, { timeoutMs, isLinearizable: true });
  current.run(scope, outsideMigration, callback);
}

/** Identifies the running request, also within a nested withRequest(). */
export function outermostRequest(): object | undefined {
  return current.getStore()?.outermost;
}

export function currentRequest(): object | undefined {
  return current.getStore();
}

/** The running request's option for a deferred BEGIN; undefined if it has none. */
export function deferredBeginOfRequest(): boolean | undefined {
  const scope = current.getStore();
  return scope && deferredBegins.get(scope);
}

export function requestScopeOf(node: SqlNode): RequestScope<SqliteDatabase> | null {
  const scope = current.getStore();
  return scope?.node === node ? scope : null;
}
