import { describe, expect, test } from 'vitest';
import { runKontiki } from '../../../lab/run.ts';
import { SCENARIOS } from '../../../lab/scenarios/index.ts';

describe('Kontiki passes', { timeout: 120_000 }, () => {
  test.each(SCENARIOS.filter(({ part }) => part >= '2C'))('$part $name', async scenario => {
    expect((await runKontiki(scenario, { seed: 1 })).failure).toBeNull();
  });

  test.each(SCENARIOS)('$part $name, harsh', async scenario => {
    expect((await runKontiki(scenario, { seed: 1, isHarsh: true })).failure).toBeNull();
  });
});
