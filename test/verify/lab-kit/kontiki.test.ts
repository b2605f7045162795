import { expect, test } from 'vitest';
import { CHECKS } from '../../../lab/checks.ts';
import { runKontiki } from '../../../lab/run.ts';
import { SCENARIOS } from '../../../lab/scenarios/index.ts';

test.each(SCENARIOS.filter(({ part }) => part < '2C'))('Kontiki passes $part $name', async one => {
  expect((await runKontiki(one, { seed: 1 })).failure).toBeNull();
});

test('each scenario has its own name, by which a failure is repeated', () => {
  expect(new Set(CHECKS.map(({ name }) => name)).size).toBe(CHECKS.length);
});
