// KONTIKI_SEED=501-1000 npx vitest run test/library/sqlite/model.long.test.ts runs other seeds.

import { describe, test } from 'vitest';
import { seedsIn } from '../../support/storm-seeds.ts';
import { runModel } from './model/run.ts';

/** ANALYZE beside buffered full-text rows, a missed cascade beside a row that gets its parent back, and a transaction after an unconfirmed release. */
const KEPT = [5287, 5306, 280];
const CHOSEN = process.env['KONTIKI_SEED'];
const SEEDS = CHOSEN === undefined ? [...seedsIn('7-8'), ...KEPT] : seedsIn(CHOSEN);

describe('the results of a plain SQLite', { timeout: 120_000 }, () => {
  test.each(SEEDS)('come from three nodes, with seed %i', seed => runModel(seed));
});
