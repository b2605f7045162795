// The runner of `npm run proof`, and the reporter that keeps a skipped test from counting as passed.

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { proofParts } from '../../scripts/proof/parts.mjs';
import { readRecord, recordRun } from '../../scripts/proof/record.mjs';
import { runParts } from '../../scripts/proof/runner.mjs';
import { removeDirectory, temporaryDirectory } from './process-ports.ts';

let directory: string;
let file: string;
beforeEach(() => {
  directory = temporaryDirectory();
  file = join(directory, 'proof.json');
  vi.spyOn(console, 'error').mockImplementation(() => {});
});
afterEach(() => removeDirectory(directory));

const commit = 'abc';
const part = (limitMinutes: number, ...lines: string[]) => ({
  limitMinutes,
  inputs: ['LICENSE'],
  steps: lines.map(line => ['sh', ['-c', line]] as const),
});
const results = () => Object.values(readRecord(file)).map(({ last }) => last.result);

test('each proof test belongs to exactly one part, and each named test exists', () => {
  const named = Object.values(proofParts(true))
    .flatMap(({ steps }) => steps.flatMap(([, args]) => args))
    .filter(word => word.startsWith('test/'));
  expect(named.filter(path => !existsSync(path))).toEqual([]);
  for (const path of readdirSync('test', { recursive: true, encoding: 'utf8' })) {
    if (!path.endsWith('.proof.test.ts')) continue;
    expect(
      named.filter(word => `test/${path}`.includes(word)),
      path,
    ).toHaveLength(1);
  }
});

test('the proof continues after a failed step and a part that hangs', async () => {
  const later = join(directory, 'later');
  const parts = {
    fails: part(1, 'exit 1', `echo ran > "${later}"`),
    hangs: part(0.001, 'exec sleep 600'),
    missing: { limitMinutes: 1, inputs: [], steps: [['no-such-program', []] as const] },
    passes: part(1, 'exit 0'),
  };
  await runParts(parts, { file, commit });
  expect(results()).toEqual(['failed', 'timed out', 'failed', 'passed']);
  expect(readFileSync(later, 'utf8')).toBe('ran\n');
});

test('short runs get through all parts, also past one that is too long and fails', async () => {
  const parts = { recent: part(600), old: part(600), fails: part(600, 'exit 1'), new: part(600) };
  const passed = { result: 'passed', commit, seconds: 3600 } as const;
  recordRun(file, 'recent', { ...passed, at: '2020-02-01T00:00:00Z' });
  recordRun(file, 'old', { ...passed, at: '2020-01-01T00:00:00Z' });
  const firsts = [];
  for (let i = 0; i < 4; i++)
    firsts.push((await runParts(parts, { file, commit, minutes: 10 }))[0]);
  expect(firsts).toEqual(['fails', 'new', 'old', 'recent']);
});

test.each(['', '{"a', 'null', '{"a":1}'])('a damaged record %j makes every part due', text => {
  writeFileSync(file, text);
  expect(readRecord(file)).toEqual({});
});

test.each([
  [{}, 0, /^SKIPPED tests: 1 in a.test.js; missing here: no-such-program$/],
  [{ KONTIKI_PROOF: '1' }, 1, /^SKIPPED tests: 1 in a.test.js/],
  [{ KONTIKI_NO_SKIPS: '1' }, 1, /^FAILED a.test.js: no-such-program is missing/],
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
     test.runIf(hasProgram('no-such-program'))('selected', () => {});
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
