// serveRequests(): ties the HTTP servers of a process to its node.

import { checkNames, invalid, wrongValue } from '../../../core/base/check-options.ts';
import type { AnyStateMachine } from '../../node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../node/runtime/node.ts';
import { SERVE_OPTIONS, type ServeOptions, Service, settingsOf } from './service.ts';

export type { ServeOptions };

let served: { readonly node: object; readonly started: Promise<void> } | null = null;

/**
 * Answers the probes on this process's HTTP servers, and with sqliteDatabase() refuses new requests under overload. On
 * SIGTERM or SIGINT the requests finish before the node closes, and a node that fails ends the process. A second call for
 * the same node has no effect.
 *
 * @param node The result of joinCluster(). With createNode(), the signals are left to the application.
 */
export async function serveRequests<M extends AnyStateMachine>(
  node: KontikiNode<M>,
  options: ServeOptions = {},
): Promise<void> {
  if (typeof node?.health !== 'function')
    throw wrongValue('node', node, 'the result of `await joinCluster()`');
  checkNames(options, SERVE_OPTIONS);
  served ??= { node, started: new Service(node, settingsOf(options)).start() };
  if (served.node !== node) throw invalid('serveRequests() serves one node in a process.');
  await served.started;
}
