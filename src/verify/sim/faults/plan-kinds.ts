// Tells the plans that belong to one of the project's own simulations, which bring their own state machines.

import {
  CLIENT_FAULT_CLASSES,
  INSTANCE_FAULT_CLASSES,
  PAST_FAULT_CLASSES,
  type PastFaultClass,
  type Plan,
} from '../types.ts';

export function hasInstanceFaults({ classes }: Plan): boolean {
  return [...INSTANCE_FAULT_CLASSES, ...CLIENT_FAULT_CLASSES].some(name => classes.includes(name));
}

export function pastFaultsOf({ classes }: Plan): PastFaultClass[] {
  return PAST_FAULT_CLASSES.filter(name => classes.includes(name));
}

/** Whether a run of this plan would leave the caller's state machine unused. */
export function hasOwnWorkload(plan: Plan): boolean {
  const isScripted = plan.careless === true || plan.declared === true || plan.singleFault === true;
  return isScripted || hasInstanceFaults(plan) || pastFaultsOf(plan).length > 0;
}
