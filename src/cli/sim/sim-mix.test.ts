import { expect, test } from 'vitest';
import { drawPlan, NAMED_PLANS } from '../../verify/sim/simulator.ts';
import { ALL_PLANS, DEFAULT_MIX, variantOf } from './sim-mix.ts';
import { checkedPlan } from './sim-plan.ts';

const SEEDS = Array.from({ length: 400 }, (_, i) => 16 * i);

test('each worker of a sweep gets every plan of the mix', () => {
  const plans = SEEDS.map(seed => variantOf(ALL_PLANS, seed).plan);
  for (const plan of Object.values(NAMED_PLANS)) expect(plans).toContainEqual(plan('core'));
  const byDefault = new Set(SEEDS.map(seed => variantOf(DEFAULT_MIX, seed).plan));
  expect(byDefault).toEqual(new Set([undefined, NAMED_PLANS['production']!('core')]));
});

test('--plan accepts every plan that a replay command can contain', () => {
  for (const seed of SEEDS) {
    const plan = drawPlan({ seed, ...variantOf(ALL_PLANS, seed) });
    expect(checkedPlan(JSON.parse(JSON.stringify(plan)))).toEqual(plan);
  }
});
