// The stacks and plans among which a sweep divides its seeds.

import { NAMED_PLANS, type SimulateOptions, type Stack } from '../../verify/sim/simulator.ts';
import { Prng } from '../../verify/sim/time/prng.ts';
import { STACKS } from './sim-flags.ts';

export type Variant = Pick<SimulateOptions, 'stack' | 'plan'>;
/** The variants of a sweep. Each entry gets an equal share of the seeds. */
export type Mix = readonly Variant[];

/** The other named plans run only on the stack `core`, or ignore the stack. */
const STACKS_OF_PLAN: Readonly<Record<string, readonly Stack[]>> = {
  usual: STACKS,
  crashes: STACKS,
  'single-crash': ['node'],
  repair: ['kv', 'node'],
  stored: ['node'],
  durable: ['node'],
  migrations: ['node'],
  careless: ['node'],
  'careless-instances': ['node'],
  transactions: ['node'],
  'read-leases': ['node'],
  declared: ['node'],
  'single-node': ['node'],
};

function variantsOf(name: string): Mix {
  return (STACKS_OF_PLAN[name] ?? ['core']).map(stack => ({
    stack,
    plan: NAMED_PLANS[name]!(stack),
  }));
}

/** The variants of a sweep by default. A run of servers takes about as long as all the others together. */
export const DEFAULT_MIX: Mix = [
  ...variantsOf('production'),
  ...Array<Variant>(15).fill({ stack: 'core' }),
];

const ALSO_WITH_HINTS = [
  'instances',
  'transactions',
  'read-leases',
  'production',
  'single-node',
  'single-service',
  'single-server',
];

export const ALL_PLANS: Mix = [
  ...STACKS.map(stack => ({ stack })),
  ...Object.keys(NAMED_PLANS).flatMap(variantsOf),
  ...ALSO_WITH_HINTS.flatMap(variantsOf).flatMap(({ plan, ...rest }) => [
    { ...rest, plan: { ...plan, crashHints: true } },
    { ...rest, plan: { ...plan, crashHints: true, noRefusals: true } },
  ]),
];

/** The variant for a seed. It depends only on the seed, and not on the range or the number of workers. */
export function variantOf(mix: Mix, seed: number): Variant {
  return Prng.stream(seed, 'variant').pick(mix);
}
