// The npm scripts: each explains itself, and together they run every test.

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { NIGHTLY_PARTS, proofParts } from '../../scripts/proof/parts.mjs';
import { suiteDirectory } from './directories.ts';

const { scripts } = JSON.parse(readFileSync('package.json', 'utf8'));
/** These pass --help on to a command, which has its own tests. */
const FORWARDING = ['start', 'playground', 'sim', 'lab'];

const clone = suiteDirectory();
cpSync('scripts', join(clone, 'scripts'), { recursive: true });
cpSync('package.json', join(clone, 'package.json'));
for (const folder of ['src', 'test', 'bench']) mkdirSync(join(clone, folder));
for (const file of ['test/support/requirements.ts', 'test/support/compile-cache.ts'])
  cpSync(file, join(clone, file));

test.each(Object.keys(scripts).filter(name => !FORWARDING.includes(name)))(
  'npm run %s answers --help before anything is installed',
  name => {
    const args = [scripts[name].replace('node ', ''), '--help'];
    const help = execFileSync(process.execPath, args, { cwd: clone, encoding: 'utf8' });
    expect(help).toMatch(new RegExp(`^npm (run )?${name}\\b`));
  },
);

const testsIn = (...folders: string[]) =>
  folders
    .flatMap(top => readdirSync(top, { recursive: true }).map(path => `${top}/${path}`))
    .filter(path => /\.test\.[a-z]+$/.test(path) && !path.includes('node_modules'));

test('each test file has a place and a name by which Vitest finds it', () => {
  const all = testsIn('src', 'test', 'lab', 'ui', 'scripts', 'bench');
  expect(all.filter(path => !/^(src|test)\/.*\.ts$/.test(path))).toEqual([]);
});

test('the proof runs each of its tests once, and each file that it names exists', () => {
  const named = Object.values({ ...proofParts(true), ...NIGHTLY_PARTS })
    .flatMap(steps => Object.values(steps))
    .flatMap(({ commands }) => commands.flatMap(([, args]) => args))
    .filter(word => /^(src|test|scripts)\//.test(word));
  expect(named.filter(path => !existsSync(path))).toEqual([]);
  const proofsOf = (paths: string[]) => paths.filter(path => path.includes('.proof.')).sort();
  expect(proofsOf(named)).toEqual(proofsOf(testsIn('src', 'test')));
});
