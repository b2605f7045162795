// Vitest on the instrumented sources, for measure.ts.

import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { RunFiles } from './run-files.ts';

const files = new RunFiles();
const { sources } = files.read('plan');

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
    // The cache's key is the source on disk. A shared cache would run the mutants of an earlier sample.
    fsModuleCachePath: join(files.folder, 'transformed'),
    restoreMocks: true,
    silent: true,
    update: 'none',
    testTimeout: 120_000,
    expect: { poll: { timeout: 15_000 } },
    dangerouslyIgnoreUnhandledErrors: true,
  },
});
