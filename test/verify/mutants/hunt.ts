// Runs seeds one after another until one breaks an invariant. Bundled once for each mutant and run as
// a process of its own: a mutant may also hang or run out of memory, which counts as caught too.

import { NAMED_PLANS } from '../../../src/verify/sim/faults/named-plans.ts';
import { drawPlan } from '../../../src/verify/sim/faults/swarm.ts';
import { simulate } from '../../../src/verify/sim/run.ts';
import { drawEpisode } from '../../../src/verify/sim/server/faults/episodes.ts';
import { drawValues } from '../../../src/verify/sim/server/platform/values.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import type { SimResult, Stack } from '../../../src/verify/sim/types.ts';

export interface Hunt {
  readonly seed: number;
  readonly seeds: number;
  readonly property: string | null;
  readonly message: string;
}

const [where, first, last, property] = process.argv.slice(2) as [string, string, string, string?];
const [stack, name, needs] = where.split('/') as [Stack, string?, string?];
const named = name === undefined ? {} : { plan: NAMED_PLANS[name]!(stack) };
const options = property === undefined ? { stack } : { stack, properties: [property] };

/** Whether the first episodes of a run of servers have the needed faults: see Mutant. */
function hasNeededFaults(seed: number): boolean {
  if (!needs) return true;
  const plan = drawPlan({ seed, ...named });
  const { replicas, bootstrapOnce, config } = drawValues(Prng.stream(seed, 'values'), plan, 'prod');
  const features = {
    autoRepair: config.autoRepair,
    restore: config.backup?.restores,
    bootstrapOnce,
    stalls: plan.classes.includes('stalledRollout'),
  };
  const settings = Object.entries(features).map(([name, isOn]) => (isOn ? name : `no-${name}`));
  const episodes = [0, 1, 2].map(i => drawEpisode(seed, plan, i).drawn.join(' '));
  if (config.backup && plan.classes.includes('restoreOnPurpose')) episodes.push('triesBackups');
  return new RegExp(needs).test(`${replicas} ${settings.join(' ')}:${episodes.join(';')}`);
}

let found: SimResult | null = null;
let seed = Number(first);
for (; seed <= Number(last); seed++) {
  if (!hasNeededFaults(seed)) continue;
  process.send?.({ running: seed });
  const result = await simulate({ seed, ...options, ...named });
  if (result.violation === null) continue;
  found = result;
  break;
}
const violation = found?.violation ?? null;
const hunt: Hunt = {
  seed,
  seeds: seed - Number(first) + 1,
  property: violation?.property ?? null,
  message: violation?.message ?? '',
};
console.log(JSON.stringify(hunt));
