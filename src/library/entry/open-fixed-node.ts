// Opens a node with a fixed id and its own storage, with or without a thread for its replica.

import { wrongValue } from '../../core/base/check-options.ts';
import type { AnyStateMachine } from '../node/interfaces/state-machine.ts';
import {
  checkOpenOptions,
  type OpenOptions,
  openNode,
  type Surroundings,
} from '../node/open/open-node.ts';
import type { KontikiNode } from '../node/runtime/node.ts';
import { hasThreadByDefault } from './default-thread.ts';

export function checkThread(thread: unknown = false): void {
  if (typeof thread !== 'boolean' && !(thread instanceof URL))
    throw wrongValue('thread', thread, 'true, false, or the URL of the bundled kontiki/thread');
}

export async function openFixedNode(
  options: OpenOptions<AnyStateMachine>,
  surroundings: Surroundings,
  thread: boolean | URL | undefined,
): Promise<KontikiNode<AnyStateMachine>> {
  checkOpenOptions(options);
  if (!(thread ?? hasThreadByDefault(options))) return openNode(options, surroundings);
  // Imported lazily: most nodes use no thread.
  const { openNodeInThread, openNodeInThreadIfPossible } = await import(
    '../node/thread/system-thread.ts'
  );
  if (thread === undefined) return openNodeInThreadIfPossible(options, surroundings);
  return openNodeInThread(options, surroundings, thread instanceof URL ? thread : undefined);
}
