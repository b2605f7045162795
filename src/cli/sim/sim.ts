// `kontiki sim`: validates the flags, then runs one seed or a sweep.

import type { SimulateOptions } from '../../verify/sim/simulator.ts';
import type { CliContext } from '../terminal/context.ts';
import { reporting, usageError } from '../terminal/report.ts';
import type { SimFlags } from './sim-flags.ts';
import { ALL_PLANS, DEFAULT_MIX, type Mix } from './sim-mix.ts';
import { checkedPlan, namedPlan } from './sim-plan.ts';
import { runSeed } from './sim-seed.ts';
import { sweepSeeds } from './sim-sweep.ts';

const NEEDS_SEED = ['shrink', 'trace', 'html', 'open', 'faults', 'operations'] as const;
const CONTRADICTS_SEED = ['seeds', 'minutes', 'hours', 'twice'] as const;

export function sim(this: CliContext, flags: SimFlags): Promise<void> {
  return reporting(this, async () => {
    checkFlags(flags);
    if (flags.seed === undefined) return sweepSeeds(this, flags, mixOf(flags));
    return runSeed(this, flags, { ...optionsOf(flags), seed: flags.seed });
  });
}

function checkFlags(flags: SimFlags): void {
  const given = (name: keyof SimFlags) => flags[name] !== undefined && flags[name] !== false;
  if (flags.plan?.name === 'all' && (given('seed') || given('stack')))
    throw usageError('--plan all is for many seeds on all stacks. Leave out --seed and --stack.');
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

function mixOf(flags: SimFlags): Mix {
  if (flags.plan?.name === 'all') return ALL_PLANS;
  return flags.plan === undefined && flags.stack === undefined ? DEFAULT_MIX : [optionsOf(flags)];
}

function optionsOf({
  stack = 'core',
  plan,
  faults,
  operations,
}: SimFlags): Omit<SimulateOptions, 'seed'> {
  const only = {
    ...(faults === undefined ? {} : { faults }),
    ...(operations === undefined ? {} : { operations }),
  };
  if (plan === undefined) return { stack, only };
  const { name, settings } = plan;
  return {
    stack,
    only,
    plan: name === undefined ? checkedPlan(settings ?? {}) : namedPlan(name, stack),
  };
}
