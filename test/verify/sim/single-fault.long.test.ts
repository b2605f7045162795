import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SINGLE_FAULTS } from '../../../src/verify/sim/faults/single-plan.ts';
import { Judge } from '../../../src/verify/sim/oracles/judge.ts';
import {
  drawPlan,
  failureReport,
  NAMED_PLANS,
  simulate,
} from '../../../src/verify/sim/simulator.ts';
import { OUTAGES, OutageOracle, type SingleFault } from '../../../src/verify/sim/single/outage.ts';
import { World } from '../../../src/verify/sim/time/world.ts';

const PLANS = {
  nodes: NAMED_PLANS['single-node']!('core'),
  servers: NAMED_PLANS['single-server']!('core'),
};
const KINDS = ['nodes', 'servers'] as const;

test.each(Object.values(OUTAGES))('the guarantees list the failure "%s"', row => {
  expect(readFileSync('docs/reference/guarantees.md', 'utf8')).toContain(`\n| ${row}`);
});

test.each(KINDS)('seeds draw each fault of %s, and one at a time', kind => {
  const drawn = Array.from({ length: 200 }, (_, seed) => drawPlan({ seed, plan: PLANS[kind] }));
  for (const { classes } of drawn) expect(classes).toHaveLength(1);
  expect(new Set(drawn.flatMap(({ classes }) => classes))).toEqual(new Set(SINGLE_FAULTS[kind]));
});

test.each(KINDS)(
  'a run of %s has one fault, and bounds its outage',
  { timeout: 120_000 },
  async kind => {
    const result = await simulate({ seed: 1, plan: { ...PLANS[kind], classes: ['crash'] } });
    expect(result.ok, failureReport(result)).toBe(true);
    expect(result.faults).toHaveLength(1);
    expect(result.stats.checks['outage']).toBeGreaterThan(1);
  },
);

test.each([
  ['nodes', 5],
  ['servers', 2],
] as const)(
  'a crashed leader of %s is replaced early, although no dial is refused',
  { timeout: 120_000 },
  async (kind, seed) => {
    const plan = {
      ...PLANS[kind],
      classes: ['crash'],
      crashHints: true,
      noRefusals: true,
    } as const;
    const result = await simulate({ seed, plan });
    expect(result.ok, failureReport(result)).toBe(true);
    expect(result.stats.marks['outage.crash']).toBeGreaterThan(0);
  },
);

test('no client moves the leadership to the crashed member', { timeout: 120_000 }, async () => {
  const plan = { ...PLANS.servers, classes: ['crash'], crashHints: true } as const;
  const result = await simulate({ seed: 1390490, plan });
  expect(result.ok, failureReport(result)).toBe(true);
});

test('the rollout that repairs a member is no outage', { timeout: 120_000 }, async () => {
  const result = await simulate({ seed: 798730071, plan: PLANS.servers });
  expect(result.ok, failureReport(result)).toBe(true);
});

test.each<[string, number, number, Partial<SingleFault>, boolean]>([
  ['a failover', 2400, 1, {}, true],
  ['a slow failover', 2600, 1, {}, false],
  ['a failover with a split vote', 4400, 2, {}, true],
  ['endless elections', 9000, 20, {}, false],
  ['an election after a graceful stop', 1200, 1, { class: 'close' }, false],
  ['an election after the crash of a follower', 1200, 1, { isLeader: false }, false],
  ['an outage of the failed member', 60_000, 1, { victim: 2 }, true],
])('the oracle judges %s of %d ms', (_, ms, terms, fault, holds) => {
  const world = new World();
  const judge = new Judge(world);
  const plan = drawPlan({ seed: 1, plan: PLANS.nodes });
  const oracle = new OutageOracle({ world, judge, plan }, 'writes', [2]);
  world.now += 1000 * ms;
  oracle.check({ class: 'crash', victim: 1, isLeader: true, ...fault }, terms);
  expect(judge.violation === null).toBe(holds);
});
