// Vitest with a bug in the code under test: KONTIKI_PLANTED names it.

import { defineConfig } from 'vitest/config';
import { DIRECTED_MUTANTS } from './directed-mutants.ts';
import { MUTANTS } from './mutants.ts';
import { changedSources } from './plant.ts';

const mutant = [...DIRECTED_MUTANTS, ...MUTANTS].find(
  ({ name }) => name === process.env.KONTIKI_PLANTED,
);
if (mutant === undefined) throw new Error('KONTIKI_PLANTED names no planted bug');
const changed = changedSources(mutant.edits);

export default defineConfig({
  root: process.cwd(),
  plugins: [{ name: 'plant', enforce: 'pre', load: id => changed.get(id.split('?')[0]!) }],
  test: {
    include: ['src/**/*.test.ts', 'test/**/*.test.ts'],
    testTimeout: 60_000,
    // The cache would serve a file as it was with another bug, or with none.
    fsModuleCache: false,
    reporters: [['json', { stdout: true }]],
  },
});
