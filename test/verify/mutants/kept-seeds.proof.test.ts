// Each regression seed and directed test still finds its bug when the fix is taken back.

import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, test } from 'vitest';
import { failureReport, simulate } from '../../../src/verify/sim/simulator.ts';
import type { SimulateOptions } from '../../../src/verify/sim/types.ts';
import { suiteDirectory } from '../../support/directories.ts';
import { KEPT_SEEDS } from '../sim/seeds.ts';
import { DIRECTED_REGRESSIONS } from './directed-mutants.ts';
import { plant } from './plant.ts';
import { failsWith } from './scene.ts';

const dir = suiteDirectory();

/** A change of the code may make a seed miss its bug. Any of this many seeds from it on may then find the bug. */
const SEEDS_MAX = 100;

async function firstToBreak(
  property: string,
  run: typeof simulate,
  options: SimulateOptions,
): Promise<number | null> {
  for (let seed = options.seed; seed < options.seed + SEEDS_MAX; seed++) {
    const { violation } = await run({ ...options, seed });
    if (violation?.property === property) return seed;
  }
  return null;
}

describe('seeds that once failed', () => {
  for (const { why, broken, undo, ...options } of KEPT_SEEDS) {
    const name = `seed ${options.seed} (${why})`;
    if (undo === undefined || broken === undefined) continue;
    test(`${name} or a later one fails without the fix`, {
      timeout: 300_000,
    }, async () => {
      const file = join(dir, `${randomUUID()}.mjs`);
      await plant(undo, 'src/verify/sim/simulator.ts', file);
      const unfixed: { simulate: typeof simulate } = await import(pathToFileURL(file).href);
      const first = await firstToBreak(broken, unfixed.simulate, options);
      expect(first, `none of ${SEEDS_MAX} seeds breaks ${broken}`).not.toBeNull();
      if (first === options.seed) return;
      console.info(
        `${name} has drifted; seed ${first} in test/verify/sim/seeds.ts would save the search`,
      );
      const fixed = await simulate({ ...options, seed: first! });
      expect(fixed.ok, failureReport(fixed)).toBe(true);
    });
  }
});

test.each(DIRECTED_REGRESSIONS)(
  'a directed test fails with $name',
  { timeout: 120_000 },
  async ({ name, scene }) => {
    expect(await failsWith(name, scene)).toBe(true);
  },
);
