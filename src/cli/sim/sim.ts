// `kontiki sim`: validates the flags, then runs one seed or a sweep.

import {
  CLIENT_FAULT_CLASSES,
  drawPlan,
  FAULT_CLASSES,
  INSTANCE_FAULT_CLASSES,
  NAMED_PLANS,
  NODE_FAULT_CLASSES,
  PAST_FAULT_CLASSES,
  type Plan,
  RESIZE_FAULT_CLASSES,
  type SimulateOptions,
} from '../../sim/index.ts';
import type { CliContext } from '../terminal/context.ts';
import { reporting, usageError } from '../terminal/report.ts';
import { closest } from '../terminal/values.ts';
import type { SimFlags } from './sim-flags.ts';
import { runSeed } from './sim-seed.ts';
import { sweepSeeds } from './sim-sweep.ts';

const NEEDS_SEED = ['shrink', 'trace', 'html', 'open', 'faults', 'operations'] as const;
const CONTRADICTS_SEED = ['seeds', 'minutes', 'hours', 'twice'] as const;
/** The settings of a plan that may be 0; all others are at least 1. */
const MAY_BE_ZERO =
  /Share$|Rate$|^(turnUs|delayMs|syncMs|driftPpm|trailingEntries|uncommittedBytesMax)$/;
const LESS_THAN_ONE: Readonly<Record<string, number>> = { operationsPerSecond: 0.01 };

export function sim(this: CliContext, flags: SimFlags): Promise<void> {
  return reporting(this, async () => {
    checkFlags(flags);
    const options = optionsOf(flags);
    if (flags.seed === undefined) return sweepSeeds(this, flags, options);
    return runSeed(this, flags, { ...options, seed: flags.seed });
  });
}

function checkFlags(flags: SimFlags): void {
  const given = (name: keyof SimFlags) => flags[name] !== undefined && flags[name] !== false;
  if (flags.seed === undefined) {
    const alone = NEEDS_SEED.find(given);
    if (alone !== undefined)
      throw usageError(`--${alone} needs --seed N, because it applies to one run.`);
    return;
  }
  const other = CONTRADICTS_SEED.find(given);
  if (other !== undefined) throw usageError(`Give either --seed or --${other}.`);
  if (flags.open && flags.json) throw usageError('Give either --open or --json.');
  if (flags.workers > 1) throw usageError('--workers is for many seeds; --seed runs one.');
}

function optionsOf({ stack, plan, faults, operations }: SimFlags): Omit<SimulateOptions, 'seed'> {
  const only = {
    ...(faults === undefined ? {} : { faults }),
    ...(operations === undefined ? {} : { operations }),
  };
  if (plan === undefined) return { stack, only };
  const { name, settings } = plan;
  return { stack, only, plan: name === undefined ? checked(settings ?? {}) : named(name, stack) };
}

function named(name: string, stack: SimFlags['stack']): Partial<Plan> {
  const plan = Object.hasOwn(NAMED_PLANS, name) ? NAMED_PLANS[name] : undefined;
  if (plan !== undefined) return plan(stack);
  const names = Object.keys(NAMED_PLANS).join(', ');
  throw usageError(`--plan: there is no plan ${name}. Give settings as JSON, or a name: ${names}.`);
}

/** Validates plan settings. A misspelled setting would otherwise be silently ignored. */
function checked(given: Readonly<Record<string, unknown>>): Partial<Plan> {
  const known = drawPlan({ seed: 0 }) as unknown as Readonly<Record<string, unknown>>;
  for (const [name, value] of Object.entries(given)) {
    if (!(name in known)) {
      const [meant] = closest(name, Object.keys(known));
      const hint = meant === undefined ? Object.keys(known).join(', ') : `did you mean ${meant}?`;
      throw usageError(`--plan: there is no setting ${name}: ${hint}`);
    }
    const wanted = kindOf(known[name]);
    if (kindOf(value) !== wanted) throw usageError(`--plan: ${name} must be a ${wanted}.`);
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

function checkClasses(classes: readonly string[]): void {
  const known: readonly string[] = [
    ...FAULT_CLASSES,
    ...NODE_FAULT_CLASSES,
    ...PAST_FAULT_CLASSES,
    ...INSTANCE_FAULT_CLASSES,
    ...CLIENT_FAULT_CLASSES,
    ...RESIZE_FAULT_CLASSES,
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
