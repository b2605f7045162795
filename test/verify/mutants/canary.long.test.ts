// One of the planted bugs is caught in every run: a simulator that no longer bites fails here. `npm run mutants` hunts
// them all.

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const CANARY = 'commit-old-terms';

test('planted bugs are caught by the simulator: the canary dies within 100 seeds', {
  timeout: 120_000,
}, () => {
  const args = ['scripts/mutants.ts', '--only', CANARY, '--seeds', '100'];
  const output = execFileSync(process.execPath, args, { encoding: 'utf8' });
  expect(output).toMatch(/caught 1 of 1/);
});
