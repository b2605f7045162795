import { defineConfig } from 'vitest/config';
import { COMPILE_CACHE } from './test/support/compile-cache.ts';
import { FailuresOnly } from './test/support/failures-only.ts';
import { MISSING } from './test/support/requirements.ts';
import { RunSummary } from './test/support/run-summary.ts';
import { SlowestFirst } from './test/support/slowest-first.ts';

/** A test's name decides when it runs: CONTRIBUTING.md. */
const named = (kind: string): string[] => [`{src,test}/**/*.${kind}.test.ts`];
const NAMED = ['mock', 'long', 'waiting', 'alone', 'proof'].flatMap(named);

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
    // Node loads the sources itself. Vite takes longer to transform them, and makes each use of an import a getter call.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    env: COMPILE_CACHE,
    restoreMocks: true,
    // The start of a concurrent test would clear the calls that the others have recorded.
    clearMocks: false,
    sequence: { sequencer: SlowestFirst },
    setupFiles: ['test/support/file-times.ts'],
    reporters: [
      process.env.KONTIKI_BRIEF === '1' ? new FailuresOnly() : 'default',
      ...(process.env.GITHUB_ACTIONS ? ['github-actions'] : []),
      new RunSummary(),
    ],
    onConsoleLog: text => !text.startsWith(MISSING),
    projects: [
      { name: 'test', include: ['{src,test}/**/*.test.ts'], exclude: NAMED },
      // These tests replace a module, so they share no modules with other files. That makes them too slow for `npm test`.
      {
        name: 'mock',
        include: named('mock'),
        isolate: true,
        experimental: { viteModuleRunner: true },
      },
      { name: 'long', include: named('long'), testTimeout: 60_000 },
      // Long tests that mostly wait for timers. CI runs them beside the others, in processes of their own.
      { name: 'waiting', include: named('waiting'), testTimeout: 60_000 },
      // Their load would starve the processes of other tests, or they measure the heap of a new process.
      { name: 'alone', include: named('alone'), maxWorkers: 1, isolate: true },
      { name: 'proof', include: named('proof'), testTimeout: 60_000 },
    ].map(test => ({ test })),
  },
});
