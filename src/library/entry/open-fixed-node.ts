// Opens a node with a fixed id and its own storage, with or without a thread for its replica.

import { wrongValue } from '../../core/base/check-options.ts';
import type { AnyStateMachine } from '../node/interfaces/state-machine.ts';
import { type OpenOptions, openNode, type Surroundings } from '../node/open/open-node.ts';
import type { KontikiNode } from '../node/runtime/node.ts';

export function checkThread(thread: unknown = false): void {
  if (typeof thread !== 'boolean' && !(thread instanceof URL))
    throw wrongValue('thread', thread, 'true, false, or the URL of the bundled kontiki/thread');
}

export async function openFixedNode(
  options: OpenOptions<AnyStateMachine>,
  surroundings: Surroundings,
  thread: boolean | URL = false,
): Promise<KontikiNode<AnyStateMachine>> {
  if (thread === false) return openNode(options, surroundings);
  // Imported lazily: most nodes use no thread.
  const { openNodeInThread } = await import('../node/thread/system-thread.ts');
  return openNodeInThread(options, surroundings, thread === true ? undefined : thread);
}
