import { defineConfig } from 'vitest/config';
import { failureList } from './test/support/failure-list.ts';

/** They put something else in the place of a module, so they need modules of their own. */
const MOCKING = [
  'src/kv/lmdb/defragment.test.ts',
  'src/kv/lmdb/layers.test.ts',
  'src/cli/locks/command-group.test.ts',
];
const LONG = ['src/**/*.long.test.ts', 'test/**/*.long.test.ts'];
/** Their load would starve the processes of other tests, so they get the machine for themselves. */
const ALONE = ['test/**/*.alone.test.ts'];
/** Too long for CI; a part of `npm run proof` names each. */
const PROOF = ['test/**/*.proof.test.ts'];

export default defineConfig({
  test: {
    // Two cores: the process tests own their ports and processes, so files run two at a time.
    maxWorkers: 2,
    // Tests with clusters of their own mostly wait, but all of them at once would starve each other.
    maxConcurrency: 3,
    testTimeout: 20_000,
    hookTimeout: 60_000,
    // The default of one second would be a bound on real time.
    expect: { poll: { timeout: 15_000 } },
    // Files share what they import: to load it anew for each of them takes longer than most tests.
    isolate: false,
    restoreMocks: true,
    reporters: ['default', ...(process.env.GITHUB_ACTIONS ? ['github-actions'] : []), failureList],
    // `npm test` runs the first two, `npm run check` the next two: CONTRIBUTING.md.
    projects: [
      {
        extends: true,
        test: {
          name: 'test',
          include: ['src/**/*.test.ts', 'test/**/*.test.ts'],
          exclude: [...MOCKING, ...LONG, ...ALONE, ...PROOF],
        },
      },
      { extends: true, test: { name: 'mocking', include: MOCKING, isolate: true } },
      { extends: true, test: { name: 'long', include: LONG } },
      { extends: true, test: { name: 'alone', include: ALONE, maxWorkers: 1 } },
      { extends: true, test: { name: 'proof', include: PROOF } },
    ],
  },
});
