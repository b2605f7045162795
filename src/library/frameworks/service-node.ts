// Opens the node of a web framework's application, without waiting for service discovery or for a cluster.

import { wrongValue } from '../../core/base/check-options.ts';
import { type Logger, logTo } from '../../core/base/log.ts';
import { createNode, type InstanceNodeOptions, type NodeOptions } from '../entry/create-node.ts';
import { join } from '../entry/join/join-cluster.ts';
import type { AnyJoinOptions, JoinOptions } from '../entry/join/options.ts';
import type { AnyStateMachine } from '../node/interfaces/state-machine.ts';
import {
  type Readiness,
  type ReadinessOptions,
  readiness,
  waitMsOf,
} from '../node/open/system-readiness.ts';
import type { KontikiNode } from '../node/runtime/node.ts';

/** The options of joinCluster() or of createNode(), and those of readiness(). */
export type ServiceOptions<M extends AnyStateMachine = AnyStateMachine> = (
  | Omit<JoinOptions<M>, 'machine'>
  | Omit<InstanceNodeOptions<M>, 'machine'>
  | Omit<NodeOptions<M>, 'machine'>
) & { readonly machine?: M; readonly readiness?: ReadinessOptions };

export interface ServiceNode {
  readonly node: KontikiNode<AnyStateMachine>;
  readonly readiness: Readiness;
  /** That of the options, or that which joinCluster() has chosen for the platform. */
  readonly drainMs: number | undefined;
  readonly warn: (text: string) => void;
}

/** Any of these marks the options as those of createNode(). */
const CREATE_NODE_OPTIONS = ['transport', 'instances', 'id', 'storage'];

/**
 * Opens the node for a framework's plugin or module.
 * @param logger The framework's logger, used unless the options have one.
 * @param closeApplication Called on a signal that the application does not handle, if the node is joinCluster()'s.
 */
export async function openServiceNode<M extends AnyStateMachine>(
  options: ServiceOptions<M>,
  logger: Logger | undefined,
  closeApplication?: () => PromiseLike<unknown>,
): Promise<ServiceNode> {
  if (typeof options !== 'object' || options === null)
    throw wrongValue('options', options, 'those of joinCluster() or createNode()');
  const { readiness: wait = {}, ...given } = options;
  // Checked first, so that a wrong value leaves no node running.
  waitMsOf(wait);
  const { node, drainMs } = await openNode(
    { ...(logger && { logger }), ...given },
    closeApplication,
  );
  const warn = (text: string): void => logTo(given.logger ?? logger ?? console)('warn', text);
  return {
    node,
    readiness: readiness(node, wait),
    drainMs: options.drainMs ?? drainMs,
    warn,
  };
}

async function openNode(
  options: object,
  closeApplication?: () => PromiseLike<unknown>,
): Promise<Pick<ServiceNode, 'node' | 'drainMs'>> {
  if (CREATE_NODE_OPTIONS.some(name => name in options)) {
    const defaults = 'instances' in options && { waitForAddress: false };
    const node = await createNode({ ...defaults, ...options } as NodeOptions<AnyStateMachine>);
    return { node, drainMs: undefined };
  }
  const { node, closers, options: chosen } = await join(options as AnyJoinOptions);
  if (closeApplication !== undefined) closers.push(closeApplication);
  return { node: await node, drainMs: chosen.drainMs };
}
