// serveRequests(): ties the HTTP servers of a process to its node.

import { checkNames, invalid, wrongValue } from '../../../core/base/check-options.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { writerOf } from '../../node/transactions/writer.ts';
import type { SqliteDatabase } from '../../sqlite/machine/sqlite-database.ts';
import { SERVE_OPTIONS, type ServeOptions, Service, settingsOf } from './service.ts';

export type { ServeOptions };

let served: { readonly node: object; readonly attached: Promise<void> } | null = null;

/**
 * Runs each request of this process's HTTP servers within withRequest(), and answers the probes. On SIGTERM the requests
 * finish before the node closes, and a node that fails ends the process. A second call for the same node has no effect.
 *
 * @param node The result of joinCluster() with sqliteDatabase().
 */
export async function serveRequests(
  node: KontikiNode<SqliteDatabase>,
  options: ServeOptions = {},
): Promise<void> {
  if (typeof node?.health !== 'function' || writerOf(node) === null)
    throw wrongValue('node', node, 'the result of `await joinCluster()` with sqliteDatabase()');
  checkNames(options, SERVE_OPTIONS);
  served ??= { node, attached: new Service(settingsOf(options)).attach(node) };
  if (served.node !== node) throw invalid('serveRequests() serves one node in a process.');
  await served.attached;
}
