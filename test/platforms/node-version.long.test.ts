// The start on a Node that is too old. `npm run proof -- node-versions` tries real ones.

import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { NODE_MIN } from '../../src/core/base/system-node-version.ts';

const ADVICE = 'Kontiki needs Node 26.9 or newer, but this is Node 24.16.0. Upgrade Node';

function runWith(versions: object, ...args: string[]) {
  const pretence = `const value = { ...process.versions, ...${JSON.stringify(versions)} };
    Object.defineProperty(process, 'versions', { value });`;
  const preload = ['--import', `data:text/javascript,${encodeURIComponent(pretence)}`];
  return spawnSync(process.execPath, [...preload, ...args], { encoding: 'utf8' });
}

const calling = (call: string) => ['-e', `require('kontiki').${call}`];

test.each(['package.json', 'packages/client/package.json'])('%s names the same Node', file => {
  expect(JSON.parse(readFileSync(file, 'utf8')).engines.node).toBe(`>=${NODE_MIN}`);
});

test.each([
  ['a script', ['scripts/build.mjs', '--help']],
  ['the command', ['dist/cli/main.js', '--version']],
  ['createNode()', calling('createNode({})')],
  ['joinCluster()', calling('joinCluster({})')],
  ['devCluster()', calling('devCluster(1)')],
])('%s asks for a newer Node', (_, args) => {
  const { status, stderr } = runWith({ node: '24.16.0' }, ...args);
  expect([status, stderr]).toEqual([1, expect.stringContaining(ADVICE)]);
});

test('kontiki/sqlite asks for a newer Node if node:sqlite lacks a method', () => {
  const program = `delete require('node:sqlite').DatabaseSync.prototype.serialize;
    require('kontiki/sqlite').sqliteDatabase();`;
  expect(runWith({ node: '24.16.0' }, '-e', program).stderr).toContain(ADVICE);
  expect(runWith({ bun: '1.5.0' }, '-e', program).stderr).toContain('which this runtime lacks');
});

test('kontiki run says that the application can keep its Node', () => {
  const { stderr } = runWith({ node: '24.16.0' }, 'dist/cli/main.js', 'run');
  expect(stderr).toContain('The application can keep its own Node');
});

test.each([
  [{ node: '26.8.2' }, 1],
  [{ node: '26.9.0' }, 0],
  [{ node: '26.10.0' }, 0],
  [{ node: '27.0.0' }, 0],
  [{ node: '24.3.0', bun: '1.5.0' }, 0],
  [{ node: '24.3.0', deno: '2.9.6' }, 0],
])('with the versions %j the exit code is %i', (versions, code) => {
  expect(runWith(versions, 'dist/cli/main.js', '--version').status).toBe(code);
});
