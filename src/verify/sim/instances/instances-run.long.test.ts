import { expect, test } from 'vitest';
import { IS_PROOF } from '../../../../test/support/proof.ts';
import { NAMED_PLANS } from '../faults/named-plans.ts';
import { failureReport } from '../report.ts';
import { simulate } from '../run.ts';
import { INSTANCE_FAULT_CLASSES } from '../types.ts';

const plan = NAMED_PLANS['instances']!('core');
/** Some classes of fault are so rare that only the proof waits for a seed with each. */
const SEEDS_MAX = IS_PROOF ? 60 : 2;

test('instances stay one cluster through all that a platform does', async () => {
  const seen: string[] = [];
  const lacksClass = () => INSTANCE_FAULT_CLASSES.some(name => !seen.includes(name));
  for (let seed = 1; lacksClass() && seed <= SEEDS_MAX; seed++) {
    const result = await simulate({ seed, plan });
    expect(result.ok, failureReport(result)).toBe(true);
    seen.push(...Object.keys({ ...result.stats.faults, ...result.stats.checks }));
  }
  const checks = ['founding', 'handOver', 'settles', 'holder', 'once'];
  expect(seen).toEqual(expect.arrayContaining(checks));
  if (IS_PROOF) expect(seen).toEqual(expect.arrayContaining([...INSTANCE_FAULT_CLASSES, 'due']));
}, 180_000);

test('a seed of instances gives the same run twice', async () => {
  const first = await simulate({ seed: 3, plan });
  expect((await simulate({ seed: 3, plan })).hash).toBe(first.hash);
}, 60_000);
