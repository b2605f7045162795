import { test } from 'vitest';
import { HAS_SQLITE } from './bank.ts';
import { runModel } from './model/run.ts';

test.runIf(HAS_SQLITE).each([1, 2, 3])(
  'seed %i gives the results of a plain SQLite',
  { timeout: 120_000 },
  seed => runModel(seed),
);
