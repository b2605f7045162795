import { describe, expect, test } from 'vitest';
import { CHECKS } from '../../../lab/checks.ts';
import { runKontiki } from '../../../lab/run.ts';
import { SCENARIOS } from '../../../lab/scenarios/index.ts';
import { sampledInCi } from '../../support/proof.ts';

describe('Kontiki passes', { timeout: 120_000 }, () => {
  test.each(SCENARIOS)('$part $name', async scenario => {
    expect((await runKontiki(scenario, { seed: 1 })).failure).toBeNull();
  });

  test.each(sampledInCi(SCENARIOS, (_, i) => i % 6 === 0))('$part $name, harsh', async scenario => {
    expect((await runKontiki(scenario, { seed: 1, isHarsh: true })).failure).toBeNull();
  });
});

test('each scenario has its own name, by which a failure is repeated', () => {
  expect(new Set(CHECKS.map(({ name }) => name)).size).toBe(CHECKS.length);
});
