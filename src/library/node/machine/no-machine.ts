// An empty state machine, for services that use only locks, elections, schedules and maps.

import { KontikiError } from '../../../core/base/errors.ts';
import type { StateMachine } from './state-machine.ts';

export type NoMachine = StateMachine<never, never, null>;

const restoreNothing = (): void => {};

export function isNoMachine(machine: object): boolean {
  return 'restore' in machine && machine.restore === restoreNothing;
}

export function missingMachineError(): KontikiError {
  const text =
    "the cluster has a state machine, and this process was started without `machine`, so it would erase that state. No data is lost. Give it the same `machine`, or `role: 'client'` if it runs no jobs.";
  return new KontikiError('MACHINE_FAILED', 'not-applied', text);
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
