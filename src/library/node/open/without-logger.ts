// Emits process warnings for a node without a logger, which would otherwise wait forever, or fail, silently.

import type { AnyStateMachine } from '../interfaces/state-machine.ts';
import type { KontikiNode } from '../runtime/node.ts';
import type { Surroundings } from './open-node.ts';

/** The delay before warning that a node is not ready. Initial members are often started one by one, by hand. */
const WARN_AFTER_MS = 10_000;

export function warnWithoutLogger<M extends AnyStateMachine>(
  node: KontikiNode<M>,
  { clock, warn = () => {} }: Pick<Surroundings, 'clock' | 'warn'>,
): void {
  const next = 'Pass a `logger` to createNode() for details.';
  const timer = clock.after(WARN_AFTER_MS, () => {
    const { problem } = node.health();
    if (problem === null) return;
    warn(`node ${node.id} is not ready: ${problem}${problem.endsWith('?') ? '' : '.'} ${next}`);
  });
  const failed = (error: Error) => warn(`node ${node.id} has failed: ${error.message} ${next}`);
  node.closed.catch(failed).finally(() => timer.cancel());
}
