// `node:sqlite` and its SQLite change between releases of Node, so their tests also run on the oldest supported one.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { NODE_MIN } from '../../src/core/base/system-node-version.ts';
import { testDirectory } from '../support/directories.ts';
import { fetchNode } from '../support/fetch-tools.mjs';

const LONG = process.env['KONTIKI_NIGHT'] === '1' ? ['long', 'waiting'] : [];
const PROJECTS = ['test', ...LONG].map(name => `--project=${name}`);
const TESTS = ['src/library/sqlite/', 'test/library/sqlite/', 'test/compat/samples/sqlite.'];

test(`SQLite's tests pass on Node ${NODE_MIN}`, { timeout: 900_000 }, async () => {
  const directory = testDirectory();
  const args = [
    'node_modules/vitest/vitest.mjs',
    'run',
    '--no-file-parallelism',
    ...PROJECTS,
    ...TESTS,
  ];
  const env = { ...process.env, KONTIKI_NO_SKIPS: '1', KONTIKI_PROOF: '0', NO_COLOR: '1' };
  const { stdout } = await promisify(execFile)(fetchNode(`${NODE_MIN}.0`, directory), args, {
    env,
  });
  expect(stdout).toMatch(/Tests +\d+ passed \(/);
});
