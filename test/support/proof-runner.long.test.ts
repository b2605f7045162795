// The runner of `npm run proof`, and the reporter that keeps a skipped test from counting as passed.

import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NIGHTLY_PARTS, proofParts } from '../../scripts/proof/parts.mjs';
import { runSteps } from '../../scripts/proof/runner.mjs';
import config from '../../vitest.config.ts';
import { removeDirectory, temporaryDirectory } from './process-ports.ts';
import { MACHINE_NEEDS } from './requirements.ts';

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory();
  vi.spyOn(console, 'error').mockImplementation(() => {});
});
afterEach(() => removeDirectory(directory));

const step = (limitMinutes: number, ...lines: string[]) => ({
  limitMinutes,
  commands: lines.map(line => ['sh', ['-c', line]] as const),
});

test('the proof continues after a failed command and a step that hangs', async () => {
  const later = join(directory, 'later');
  const steps = {
    fails: step(1, 'exit 1', `echo ran > "${later}"`),
    hangs: step(0.001, 'exec sleep 600'),
    missing: { limitMinutes: 1, commands: [['no-such-program', []] as const] },
    passes: step(1, 'exit 0'),
  };
  const results = await runSteps(steps);
  expect(results.map(({ result }) => result)).toEqual(['failed', 'timed out', 'failed', 'passed']);
  expect(readFileSync(later, 'utf8')).toBe('ran\n');
});

test('CI or the proof runs each test file', () => {
  const steps = Object.values({ ...proofParts(true), ...NIGHTLY_PARTS }).flatMap(Object.values);
  const inProof = steps.flatMap(({ commands }) => commands.flatMap(([, args]: Command) => args));
  const files = globSync('{src,test,ui,lab,scripts,packages}/**/*.test.*', {
    exclude: ['**/node_modules'],
  });
  expect(files.filter(file => !/^(src|test)\/.*\.test\.ts$/.test(file))).toEqual([]);
  const notInCi = [
    ...files.filter(file => file.includes('.proof.')),
    ...Object.keys(MACHINE_NEEDS),
  ];
  expect(notInCi.filter(file => !inProof.includes(file))).toEqual([]);

  const ci = ['test', 'check'].map(name => readFileSync(`scripts/${name}.mjs`, 'utf8')).join();
  const inCi = ci.matchAll(/--project(?:=|', ')(\w+)/g).map(([, name]) => name);
  const projects = config.test!.projects as { test: { name: string } }[];
  expect(new Set([...inCi, 'proof'])).toEqual(new Set(projects.map(({ test }) => test.name)));
});

type Command = readonly [program: string, args: readonly string[]];

test.each([
  [{}, 0, /^SKIPPED tests: 1 in a.test.js; missing here: no-such-program$/],
  [{ KONTIKI_PROOF: '1' }, 1, /^SKIPPED tests: 1 in a.test.js/],
  [{ KONTIKI_NO_SKIPS: '1' }, 1, /^FAILED a.test.js: no-such-program is missing/],
  [{ KONTIKI_NO_SKIPS: '1', UNDECLARED: '1' }, 1, /^FAILED a.test.js: .* forbids skipping/],
])(
  'with %j a missing program gives exit code %i',
  { timeout: 60_000 },
  (variables, code, lastLine) => {
    const support = (name: string) => JSON.stringify(resolve('test/support', name));
    writeFileSync(
      join(directory, 'vitest.config.mjs'),
      `import { RunSummary } from ${support('run-summary.ts')};
     export default { test: { globals: true, reporters: [new RunSummary()] } };`,
    );
    writeFileSync(
      join(directory, 'a.test.js'),
      `import { hasProgram } from ${support('requirements.ts')};
     test.runIf(!process.env.UNDECLARED && hasProgram('no-such-program'))('selected', () => {});
     test('other', () => {});`,
    );
    const args = [resolve('node_modules/vitest/vitest.mjs'), 'run', '-t', 'selected'];
    const env = { PATH: process.env['PATH'], ...variables };
    const { status, stderr } = spawnSync(process.execPath, args, {
      cwd: directory,
      env,
      encoding: 'utf8',
    });
    expect(stderr.trim().split('\n').at(-1)).toMatch(lastLine);
    expect(status).toBe(code);
  },
);
