// Linux does not apply a signal's default action to process 1. In a container, a command without a handler, or a server
// that is still loading, would ignore SIGTERM and Ctrl-C until it is killed.

import { constants } from 'node:os';

/** Makes SIGTERM and SIGINT end process 1 whenever the running command has no handler for them. */
export function exitOnUnhandledSignals(
  target: Pick<NodeJS.Process, 'pid' | 'prependListener' | 'listenerCount' | 'exit'>,
): void {
  if (target.pid !== 1) return;
  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    // This listener stays first, so it counts a command's listener before that one removes itself.
    target.prependListener(signal, () => {
      if (target.listenerCount(signal) === 1) target.exit(128 + constants.signals[signal]);
    });
  }
}
