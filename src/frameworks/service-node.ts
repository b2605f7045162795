// Opens the node of a web framework's application, without waiting for service discovery or for a cluster.

import { invalid } from '../base/check-options.ts';
import type { Logger } from '../base/log.ts';
import { createNode, type InstanceNodeOptions, type NodeOptions } from '../node/create-node.ts';
import type { AnyStateMachine } from '../node/machine/state-machine.ts';
import type { KontikiNode } from '../node/node.ts';
import {
  type Readiness,
  type ReadinessOptions,
  readiness,
  waitMsOf,
} from '../node/system-readiness.ts';

/** The options of createNode(), for an instance or for a node with an id, and those of readiness(). */
export type ServiceOptions<M extends AnyStateMachine = AnyStateMachine> = (
  | Omit<InstanceNodeOptions<M>, 'machine'>
  | Omit<NodeOptions<M>, 'machine'>
) & { readonly machine?: M; readonly readiness?: ReadinessOptions };

export interface ServiceNode {
  readonly node: KontikiNode<AnyStateMachine>;
  readonly readiness: Readiness;
}

/** @param logger The framework's logger, used unless the options have one. */
export async function openServiceNode<M extends AnyStateMachine>(
  options: ServiceOptions<M>,
  logger: Logger | undefined,
): Promise<ServiceNode> {
  if (typeof options !== 'object' || options === null)
    throw invalid(`the options are those of createNode(), not ${options}.`);
  const { readiness: wait = {}, ...given } = options;
  // Checked first, so that a wrong value leaves no node running.
  const waitMs = waitMsOf(wait);
  const defaults = {
    ...(logger && { logger }),
    ...('instances' in given && { waitForAddress: false }),
  };
  const node = await createNode({ ...defaults, ...given } as NodeOptions<AnyStateMachine>);
  return { node, readiness: readiness(node, { waitMs }) };
}
