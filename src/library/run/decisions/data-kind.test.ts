import { expect, test } from 'vitest';
import { type Fit, fitOf, type KindFacts } from './data-kind.ts';

const GAINING: KindFacts = {
  ...{ self: 1, stored: 'file' },
  ...{ hasDir: true, hasFile: true, filesFrom: 1 },
};

test.each<[Partial<KindFacts>, Fit]>([
  [{}, 'gives'],
  [{ filesFrom: 2 }, 'awaitsFiles'],
  [{ filesFrom: undefined }, 'needsFilesFrom'],
  [{ hasFile: false }, 'needsFile'],
  [{ stored: 'none', hasFile: false, filesFrom: undefined }, 'fits'],
  [{ stored: 'folder', filesFrom: 2 }, 'fits'],
  [{ stored: 'folder', hasDir: false }, 'needsDir'],
])('rule 29: a launcher with %j: %s', (facts, fit) => {
  expect(fitOf({ ...GAINING, ...facts })).toBe(fit);
});
