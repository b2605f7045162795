// Vitest on the instrumented sources, for measure.ts.

import { defineConfig } from 'vitest/config';
import { RunFiles } from './run-files.ts';

const { sources } = new RunFiles().read('plan');

export default defineConfig({
  root: process.cwd(),
  plugins: [{ name: 'mutate', enforce: 'pre', load: id => sources[id.split('?')[0]!] }],
  test: {
    include: ['{src,test}/**/*.test.ts'],
    runner: 'test/verify/mutation/runner.ts',
    // A thread ends with the process that measure.ts kills.
    pool: 'threads',
    maxWorkers: 1,
    isolate: false,
    restoreMocks: true,
    silent: true,
    update: 'none',
    testTimeout: 120_000,
    expect: { poll: { timeout: 15_000 } },
    dangerouslyIgnoreUnhandledErrors: true,
  },
});
