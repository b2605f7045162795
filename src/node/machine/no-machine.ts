// An empty state machine, for services that use only locks, elections, schedules and maps.

import type { StateMachine } from './state-machine.ts';

export type NoMachine = StateMachine<never, never, null>;

export function noMachine(): NoMachine {
  return {
    apply: () => {
      throw new Error(
        'This node has no state machine of its own: it was created without `machine`.',
      );
    },
    snapshot: () => null,
    restore: () => {},
  };
}
