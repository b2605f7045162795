// An empty state machine, for services that use only locks, elections, schedules and maps.

import type { StateMachine } from './state-machine.ts';

export type NoMachine = StateMachine<never, never, null>;

const restoreNothing = (): void => {};

export function isNoMachine(machine: object): boolean {
  return 'restore' in machine && machine.restore === restoreNothing;
}

export function noMachine(): NoMachine {
  return {
    apply: () => {
      throw new Error(
        'This node has no state machine of its own: it was created without `machine`.',
      );
    },
    snapshot: () => null,
    restore: restoreNothing,
  };
}
