// Resolves and validates the value of `kontiki sim --plan`.

import { THEMES } from '../../verify/sim/faults/themes.ts';
import {
  CLIENT_FAULT_CLASSES,
  drawPlan,
  FAULT_CLASSES,
  INSTANCE_FAULT_CLASSES,
  LEASE_FAULT_CLASSES,
  MEMBER_FAULT_CLASSES,
  NAMED_PLANS,
  NODE_FAULT_CLASSES,
  OPERATOR_FAULT_CLASSES,
  PAST_FAULT_CLASSES,
  PLATFORM_FAULT_CLASSES,
  type Plan,
  RESIZE_FAULT_CLASSES,
  type Stack,
} from '../../verify/sim/simulator.ts';
import { usageError } from '../terminal/report.ts';
import { closest } from '../terminal/values.ts';

/** The settings of a plan that may be 0; all others are at least 1. */
const MAY_BE_ZERO =
  /Share$|Rate$|^(turnUs|delayMs|syncMs|bytesPerMs|driftPpm|trailingEntries|uncommittedBytesMax)$/;
/** Settings that not every drawn plan has. */
const OPTIONAL = {
  marksLeaderships: true,
  readsAskQuorum: true,
  autoRepair: true,
  storedSchedules: true,
  migrations: true,
  declared: true,
  careless: true,
  transactions: true,
  readLeases: true,
  servers: true,
  singleFault: true,
  crashHints: true,
  noRefusals: true,
};
const LESS_THAN_ONE: Readonly<Record<string, number>> = { operationsPerSecond: 0.01 };

export function namedPlan(name: string, stack: Stack): Partial<Plan> {
  const plan = Object.hasOwn(NAMED_PLANS, name) ? NAMED_PLANS[name] : undefined;
  if (plan !== undefined) return plan(stack);
  const names = [...Object.keys(NAMED_PLANS), 'all'].join(', ');
  throw usageError(`--plan: there is no plan ${name}. Give settings as JSON, or a name: ${names}.`);
}

/** Validates plan settings. A misspelled setting would otherwise be silently ignored. */
export function checkedPlan(given: Readonly<Record<string, unknown>>): Partial<Plan> {
  const known: Readonly<Record<string, unknown>> = { ...OPTIONAL, ...drawPlan({ seed: 0 }) };
  for (const [name, value] of Object.entries(given)) {
    if (!(name in known)) {
      const [meant] = closest(name, Object.keys(known));
      const hint = meant === undefined ? Object.keys(known).join(', ') : `did you mean ${meant}?`;
      throw usageError(`--plan: there is no setting ${name}: ${hint}`);
    }
    const wanted = kindOf(known[name]);
    if (name === 'theme') checkTheme(value);
    else if (kindOf(value) !== wanted) throw usageError(`--plan: ${name} must be a ${wanted}.`);
    if (typeof value === 'number') checkNumber(name, value);
  }
  checkClasses((given as Partial<Plan>).classes ?? []);
  return given as Partial<Plan>;
}

/** Rejects values with which a run would never start or never end. */
function checkNumber(name: string, value: number): void {
  if (name === 'readShare' && value >= 1) {
    throw usageError('--plan: readShare must be below 1: each run ends with writes.');
  }
  const isPart = name.endsWith('Share') || name.endsWith('Rate');
  const max = isPart ? 1 : Number.POSITIVE_INFINITY;
  const min = MAY_BE_ZERO.test(name) ? 0 : (LESS_THAN_ONE[name] ?? 1);
  if (value >= min && value <= max) return;
  const range = max === 1 ? 'from 0 to 1' : `at least ${min}`;
  throw usageError(`--plan: ${name} must be ${range}.`);
}

function checkTheme(value: unknown): void {
  if (value !== null && !THEMES.some(theme => theme === value))
    throw usageError(`--plan: theme must be null or one of ${THEMES.join(', ')}.`);
}

function checkClasses(classes: readonly string[]): void {
  const known: readonly string[] = [
    ...FAULT_CLASSES,
    ...NODE_FAULT_CLASSES,
    ...LEASE_FAULT_CLASSES,
    ...MEMBER_FAULT_CLASSES,
    ...PAST_FAULT_CLASSES,
    ...INSTANCE_FAULT_CLASSES,
    ...CLIENT_FAULT_CLASSES,
    ...RESIZE_FAULT_CLASSES,
    ...PLATFORM_FAULT_CLASSES,
    ...OPERATOR_FAULT_CLASSES,
  ];
  for (const name of classes) {
    if (known.includes(name)) continue;
    const names = closest(name, known);
    const hint = names.length > 0 ? `did you mean ${names[0]}?` : known.join(', ');
    throw usageError(`--plan: there is no class of faults ${name}: ${hint}`);
  }
}

function kindOf(value: unknown): string {
  return Array.isArray(value) ? 'list' : typeof value;
}
