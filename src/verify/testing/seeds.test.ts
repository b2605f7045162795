import { expect, onTestFinished, test, vi } from 'vitest';
import { commandFor } from './seeds.ts';

test("under Node's test runner, the command keeps only the flags that load code", () => {
  const { execArgv } = process;
  onTestFinished(() => {
    process.execArgv = execArgv;
    vi.unstubAllEnvs();
  });
  vi.stubEnv('VITEST', undefined);
  vi.stubEnv('NODE_TEST_CONTEXT', 'child-v8');
  process.execArgv = [
    ...['--test-concurrency=0', '--experimental-transform-types', '--stack-trace-limit=10'],
    ...['--import=./setup.js', '--experimental-addon-modules', '-r', 'dotenv', '--node-snapshot'],
  ];
  expect(commandFor(7, 'a.test.ts')).toBe(
    'KONTIKI_SEED=7 node --experimental-transform-types --import=./setup.js -r dotenv --test a.test.ts',
  );
});
