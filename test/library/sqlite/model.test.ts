import { test } from 'vitest';
import { runModel } from './model/run.ts';

test.each([1, 2, 3])('seed %i gives the results of a plain SQLite', { timeout: 120_000 }, seed =>
  runModel(seed),
);
