// An empty state machine, for services that use only locks, elections, schedules and maps.

import { KontikiError } from '../../../core/base/errors.ts';
import type { StateMachine } from './state-machine.ts';

export type NoMachine = StateMachine<never, never, null>;

export const NO_MACHINE =
  'This node has no state machine of its own: it was created without `machine`.';

const restoreNothing = (): void => {};
/** It is shared by all copies of the package. */
const DROPS_STATE = Symbol.for('kontiki.dropsState');

export function isNoMachine(machine: object): boolean {
  return isDropped(machine) || ('restore' in machine && machine.restore === restoreNothing);
}

export function isDropped(machine: object): boolean {
  return DROPS_STATE in machine;
}

export function missingMachineError(): KontikiError {
  const text =
    "the cluster has a state machine, and this process was started without `machine`, so it would erase that state. No data is lost. Give it the same `machine`, or `role: 'client'` if it runs no jobs. To drop the state and keep maps and jobs, deploy one release with `machine: droppedMachine()`.";
  return new KontikiError('MACHINE_FAILED', 'not-applied', text);
}

export function noMachine(): NoMachine {
  return {
    apply: () => {
      throw new Error(NO_MACHINE);
    },
    snapshot: () => null,
    restore: restoreNothing,
  };
}

/**
 * Takes the place of a state machine in memory that the service no longer uses, and deletes its state. Maps, locks and
 * schedules are kept. Once every node has run with it, the next release can leave out `machine`.
 */
export function droppedMachine(): NoMachine {
  return Object.assign(noMachine(), { [DROPS_STATE]: true });
}
