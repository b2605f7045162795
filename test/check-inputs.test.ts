// The inputs by which CI chooses its groups of long tests, and the proof lists its stale parts.

import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { GROUPS, groupOf, groupsOf, readTable } from '../scripts/checks/groups.mjs';
import { projectFiles, unmatched } from '../scripts/checks/inputs.mjs';
import { hashOfPart, proofParts } from '../scripts/proof/parts.mjs';
import { isStale } from '../scripts/proof/record.mjs';
import { removeDirectory, temporaryDirectory } from './support/process-ports.ts';
import { hasHistory } from './support/released.ts';
import { DIRECTED_MUTANTS } from './verify/mutants/directed-mutants.ts';
import { IDENTITY_MUTANTS } from './verify/mutants/identity-mutants.ts';
import { MUTANTS } from './verify/mutants/mutants.ts';
import { KEPT_SEEDS } from './verify/sim/seeds.ts';

test('a change of a file with a planted bug makes the long test due that catches the bug', () => {
  const seeds = 'test/verify/sim/kept-seeds.long.test.ts';
  const storm = 'test/core/scenarios/identity-storm.long.test.ts';
  const guarded = [
    ...[...MUTANTS, ...DIRECTED_MUTANTS].map(({ scene, edits }) => ({
      by: scene?.[0] ?? seeds,
      edits,
    })),
    ...KEPT_SEEDS.map(({ undo = [] }) => ({ by: seeds, edits: undo })),
    ...IDENTITY_MUTANTS.map(({ edits }) => ({ by: storm, edits })),
  ].filter(({ by }) => by.endsWith('.long.test.ts'));
  const skipped = guarded.flatMap(({ by, edits }) => {
    const inputs = GROUPS[groupOf(by) ?? '']?.inputs ?? [''];
    const ignored = edits.filter(({ file }) => !inputs.some(path => file.startsWith(path)));
    return ignored.map(({ file }) => `${by} ignores ${file}`);
  });
  expect(guarded.length).toBeGreaterThan(50);
  expect(skipped).toEqual([]);
});

test('the tests of stored data are in no group, so they always run', () => {
  const tests = readdirSync(join(import.meta.dirname, 'samples'));
  expect(tests.filter(name => groupOf(`test/compat/samples/${name}`) !== undefined)).toEqual([]);
});

describe.runIf(hasHistory())('in a repository', () => {
  const groups = { own: { tests: ['test/own/'], inputs: ['src/own/'] } };
  let directory: string;
  let tests: string[];
  let passed: Record<string, unknown>;

  function write(file: string, text = 'changed'): void {
    mkdirSync(dirname(join(directory, file)), { recursive: true });
    writeFileSync(join(directory, file), text);
  }
  const remove = (path: string) => rmSync(join(directory, path), { recursive: true });
  const group = (record = passed) => groupsOf(tests, record, groups, directory)[0]!;

  beforeEach(() => {
    directory = temporaryDirectory();
    execFileSync('git', ['init', '--quiet'], { cwd: directory });
    tests = ['test/own/a.long.test.ts', 'test/b.long.test.ts'];
    write(tests[0]!, "import '../support/first.ts'; import '../../src/other/a.ts';");
    write('test/support/first.ts', "import './second.ts';");
    write('test/support/second.ts', "read('docs/page.md');");
    for (const file of ['docs/page.md', 'src/own/a.ts', 'src/own/b.ts', 'src/other/a.ts'])
      write(file, '');
    passed = { own: group({}).hash };
  });
  afterEach(() => removeDirectory(directory));

  test.each([
    ['src/own/a.ts', true],
    ['src/own/new.ts', true],
    ['test/own/a.long.test.ts', true],
    ['test/support/second.ts', true],
    ['docs/page.md', true],
    ['package-lock.json', true],
    ['src/own/a.test.ts', false],
    ['src/other/a.ts', false],
    ['test/b.long.test.ts', false],
  ])('after a change of %s, a group is due: %s', (file, isDue) => {
    write(file);
    expect(group()).toMatchObject({ files: ['test/own/a.long.test.ts'], isDue });
  });

  test('a deleted input and a new test make a group due', () => {
    remove('src/own/b.ts');
    expect(group().isDue).toBe(true);
    passed = { own: group().hash };
    write('test/own/new.long.test.ts');
    tests.push('test/own/new.long.test.ts');
    expect(group().isDue).toBe(true);
  });

  test.each(['src/own', '.git'])('without %s, no record keeps a group from running', path => {
    remove(path);
    if (path === '.git') write('.git', 'damaged');
    expect(group({ own: group().hash })).toMatchObject({ hash: null, isDue: true });
  });

  test.each(['', 'null', '<<<<<<< HEAD', '{"own":true}'])('the record %j runs a group', text => {
    write('passed.json', text);
    expect(group(readTable(join(directory, 'passed.json'))).isDue).toBe(true);
  });

  test('a part of the proof is stale after a failure, or a change of its inputs, tests or arguments', () => {
    const hash = (...args: string[]) =>
      hashOfPart(
        { limitMinutes: 1, inputs: ['src/own/'], steps: [['vitest', ['test/own', ...args]]] },
        directory,
      );
    const last = { result: 'passed', commit: 'a', at: '', seconds: 1, inputs: hash() } as const;
    write('src/other/a.ts');
    expect(isStale({ last }, hash())).toBe(false);
    expect(isStale({ last: { ...last, result: 'failed' }, lastPass: last }, hash())).toBe(true);
    expect(isStale({ last }, hash('--more'))).toBe(true);
    for (const file of ['src/own/a.ts', 'test/support/second.ts']) {
      const inputs = hash();
      write(file);
      expect(isStale({ last: { ...last, inputs } }, hash())).toBe(true);
    }
  });

  test('each declared path exists, and each folder of the source is an input of a part', () => {
    const parts = Object.values(proofParts(false));
    const declared = [...Object.values(GROUPS), ...parts].flatMap(({ inputs }) => inputs);
    const tested = Object.values(GROUPS).flatMap(({ tests }) => tests);
    expect(unmatched([...declared, ...tested], projectFiles()!)).toEqual([]);
    expect(parts.filter(({ inputs }) => inputs.length === 0)).toEqual([]);
    const folders = new Set(projectFiles()!.flatMap(file => /^src\/[^/]+\//.exec(file) ?? []));
    expect([...folders].filter(folder => !declared.includes(folder))).toEqual([]);
  });
});
