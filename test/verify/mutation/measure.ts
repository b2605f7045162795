// Mutates Kontiki's own code, and prints the mutants that no test fails (test/COVERAGE.md).
//
//   node test/verify/mutation/measure.ts TARGET [--sample 300] [--seed TEXT] [--resume] [--source TEXT] [TEST FILE ...]
//
// targets.ts has the targets. The seed is by default the commit, so that no test was written for the sample.
// --resume keeps the results of the last run, and runs only changed test files. --source prints only mutants whose
// names contain the text. Exits with 1 below the target's share, or if a mutant that is listed as equivalent fails.

import { execFileSync, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { readSurvivors } from '../lab-kit/mutation/survivors.ts';
import { findMutants, instrument, type Mutant } from './instrument.ts';
import { RunFiles } from './run-files.ts';
import { type Part, TARGETS } from './targets.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    sample: { type: 'string' },
    seed: { type: 'string' },
    source: { type: 'string', default: '' },
    resume: { type: 'boolean' },
  },
});
const seed =
  values.seed ??
  execFileSync('git', ['rev-parse', '--short=12', 'HEAD'], { encoding: 'utf8' }).trim();
const [targetName = '', ...chosenTests] = positionals;
const target = TARGETS[targetName];
if (target === undefined) throw new Error(`name a target: ${Object.keys(TARGETS).join(' or ')}`);
const listed = readSurvivors(new URL(`survivors/${targetName}.txt`, import.meta.url));
const parts = Object.entries(target.parts).map(([name, part]) => ({
  name,
  part,
  mutants: mutantsOf(part),
}));
const all = parts.flatMap(({ mutants }) => mutants);
const sample = sampleOf(all, Number(values.sample ?? target.sampleSize));
const counts: Record<string, number> = {};
for (const { name, part, mutants } of parts) {
  const own = mutants.filter(one => sample.has(one));
  const failures = await failuresOf(
    name,
    part,
    own.filter(({ kind }) => kind === 'code'),
  );
  for (const mutant of own) report(mutant, failures.get(mutant.name));
}
for (const { name } of all) listed.delete(name);
for (const name of listed.keys()) console.log(`listed, but no mutant: ${name}`);
const { failed = 0, missed = 0, unlisted = 0, mislabelled = 0 } = counts;
const share = failed / (failed + missed + unlisted);
console.log(
  counts,
  `The tests fail ${(100 * share).toFixed(1)} % of the mutants that count, with --seed ${seed}.`,
);
if (share < target.shareMin || mislabelled > 0) process.exitCode = 1;

function filesOf(patterns: readonly RegExp[]): string[] {
  const paths = ['src', 'test'].flatMap(top =>
    readdirSync(top, { recursive: true }).map(path => `${top}/${path}`),
  );
  return paths.filter(path => path.endsWith('.ts') && patterns.some(one => one.test(path))).sort();
}

function mutantsOf({ sources }: Part): Mutant[] {
  const files = filesOf(sources).filter(file => !file.endsWith('.test.ts'));
  return findMutants(files.map(file => resolve(file)));
}

/** Ordered by a hash of the name, so that an edit leaves most of the sample as it is. */
function sampleOf(mutants: readonly Mutant[], size: number): Set<Mutant> {
  if (size >= mutants.length) return new Set(mutants);
  const rankOf = ({ name }: Mutant) =>
    createHash('sha256').update(`${seed} ${name}`).digest().readUIntBE(0, 6);
  return new Set(mutants.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, size));
}

function report({ name, line, kind }: Mutant, test: string | undefined): void {
  const label = listed.get(name);
  const ofFailure = label === 'equivalent' ? 'mislabelled' : 'failed';
  const outcome = kind !== 'code' ? kind : test ? ofFailure : (label ?? 'unlisted');
  counts[outcome] = (counts[outcome] ?? 0) + 1;
  if (['unlisted', 'mislabelled'].includes(outcome) && name.includes(values.source))
    console.log([outcome, line, name, test ?? ''].join('\t').trim());
}

/** Resolves to the first failing test of each mutant that has one. */
async function failuresOf(
  name: string,
  part: Part,
  mutants: Mutant[],
): Promise<Map<string, string>> {
  const files = new RunFiles(
    resolve(
      '.cache/mutation',
      `${name}-${sample.size === all.length ? 'all' : `${seed}-${sample.size}`}`,
    ),
  );
  const clear = (path: string) =>
    rmSync(join(files.folder, path), { recursive: true, force: true });
  for (const path of values.resume ? ['unusable', 'transformed'] : ['']) clear(path);
  mkdirSync(files.folder, { recursive: true });
  files.write('plan', { names: mutants.map(one => one.name), sources: instrument(mutants) });
  const tests = filesOf(part.tests)
    .filter(file => /(?<!proof|alone|mock)\.test\.ts$/.test(file))
    .filter(file => chosenTests.length === 0 || chosenTests.includes(file));
  for (const testMs of target!.passesMs.slice(chosenTests.length > 0 ? -1 : 0)) {
    clear('files');
    for (let left = tests; left.length > 0;) {
      await runVitest(files, left, testMs);
      left = left.filter(file => !files.list('files').has(file));
      console.error(
        `${name}: ${files.list('failed').size} of ${mutants.length} have failed after ${Math.round(process.uptime())} s`,
      );
    }
  }
  for (const test of files.list('unusable').keys())
    console.log(`fails without a mutant, or when repeated: ${test}`);
  return files.list('failed');
}

/** Ends early at a mutant that blocks or ends the process, which counts as failed. */
async function runVitest(files: RunFiles, tests: string[], testMs: number): Promise<void> {
  files.write('running', null);
  const config = join(import.meta.dirname, 'vitest.config.ts');
  const env = {
    ...process.env,
    KONTIKI_MUTATION_FOLDER: files.folder,
    KONTIKI_MUTATION_TEST_MS: `${testMs}`,
  };
  const child = spawn(
    process.execPath,
    ['node_modules/vitest/vitest.mjs', 'run', '--config', config, ...tests],
    { env },
  );
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', text => (output = (output + text).slice(-5000)));
  const watchdog = setInterval(() => {
    try {
      if (Date.now() > (files.read('running')?.endsAt ?? Infinity)) child.kill('SIGKILL');
    } catch {
      // The file is just being written.
    }
  }, 500);
  await once(child, 'exit');
  clearInterval(watchdog);
  const running = files.read('running');
  if (running !== null) files.add('failed', running.name, `${running.test} (ended the run)`);
  else if (!tests.every(file => files.list('files').has(file)))
    throw new Error(`Vitest has failed:\n${output}`);
}
