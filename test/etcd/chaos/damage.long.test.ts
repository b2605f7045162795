// One case of the damage matrix. damage-matrix.proof.test.ts runs all of them.

import { expect, test } from 'vitest';
import { runDamageCase } from './damage.ts';

test('a majority with truncated databases heals by itself', { timeout: 300_000 }, async () => {
  const outcome = await runDamageCase({ file: 'database', fault: 'truncation', members: 2 });
  expect(outcome).toBe('healed by itself');
});
