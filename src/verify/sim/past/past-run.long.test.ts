import { expect, test } from 'vitest';
import { NAMED_PLANS } from '../faults/named-plans.ts';
import { failureReport } from '../report.ts';
import { simulate, simulateWorkload } from '../run.ts';
import { PAST_FAULT_CLASSES } from '../types.ts';
import { workloadFor } from '../workloads/stacks.ts';

const plan = NAMED_PLANS['yesterday']!('core');

test.each([3, 5])(
  '%i nodes with disks from the past never differ in silence',
  async nodes => {
    const seen: string[] = [];
    for (let seed = 1; seed <= 12; seed++) {
      // As `kontiki sim` calls it.
      const result = await simulateWorkload(
        { seed, plan: { ...plan, nodes } },
        workloadFor('core'),
      );
      expect(result.ok, failureReport(result)).toBe(true);
      seen.push(...Object.keys({ ...result.stats.faults, ...result.stats.marks }));
    }
    const refusals = ['HISTORY_DIVERGED', 'STORAGE_MISMATCH'];
    expect(seen).toEqual(expect.arrayContaining([...PAST_FAULT_CLASSES, ...refusals]));
  },
  120_000,
);

test('a snapshot file of the other history is not taken for the own one, twice alike', async () => {
  const first = await simulate({ seed: 129, plan });
  const second = await simulate({ seed: 129, plan });
  expect(first.violation).toBe(null);
  expect(second.hash).toBe(first.hash);
}, 60_000);

test('a leader sends no snapshot file that reaches beyond its own log', async () => {
  expect((await simulate({ seed: 4963, plan })).violation).toBe(null);
}, 60_000);
