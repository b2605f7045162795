// `npm run mutants`: plants each bug of test/verify/mutants/mutants.ts into a bundle of the production code
// and lets the simulator look for it. Ends with `caught N of M`; exit code 1 when one escapes.
// mutants.mjs lists the options.

import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { Hunt } from '../test/verify/mutants/hunt.ts';
import type { Mutant, Scene } from '../test/verify/mutants/mutant.ts';
import { MUTANTS } from '../test/verify/mutants/mutants.ts';
import { plant } from '../test/verify/mutants/plant.ts';
import { failsWith } from '../test/verify/mutants/scene.ts';

/** A mutant that stays this long in one seed is caught: it has hung. On a busy machine, a sound seed can take minutes. */
const SEED_TIMEOUT_MS = 600_000;
/** A hunt with `needs` skips most seeds, so it looks at this many times more. */
const SKIPPING_FACTOR = 100;
const README = 'test/verify/mutants/README.md';
const [HEAD, TABLE] = readFileSync(README, 'utf8').split('<!-- table -->') as [string, string];

interface Outcome {
  readonly mutant: Mutant;
  readonly hunt: Hunt;
  readonly seconds: number;
}

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    seeds: { type: 'string', default: '2000' },
    jobs: { type: 'string', default: '2' },
    property: { type: 'string' },
    write: { type: 'boolean', default: false },
  },
});
const only = values.only?.split(',');
const chosen = MUTANTS.filter(m => only === undefined || only.includes(m.name));
const unknown = only?.filter(name => !MUTANTS.some(m => m.name === name)) ?? [];
if (unknown.length > 0) {
  console.error(`no such mutant: ${unknown.join(', ')}`);
  process.exit(64);
}
const dir = mkdtempSync(join(tmpdir(), 'kontiki-mutants-'));
try {
  const outcomes = await runAll(chosen, Number(values.jobs), Number(values.seeds));
  const caught = outcomes.filter(o => o.hunt.property !== null).length;
  if (values.write) writeTable(outcomes);
  console.log(`caught ${caught} of ${chosen.length}`);
  process.exitCode = caught === chosen.length ? 0 : 1;
} finally {
  rmSync(dir, { recursive: true, force: true });
}

async function runAll(mutants: readonly Mutant[], jobs: number, seeds: number) {
  const waiting = [...mutants];
  const outcomes: Outcome[] = [];
  const worker = async () => {
    for (let mutant = waiting.shift(); mutant !== undefined; mutant = waiting.shift()) {
      const outcome = await hunt(mutant, seeds);
      outcomes.push(outcome);
      console.log(`${outcomes.length}/${mutants.length} ${describe(outcome)}`);
    }
  };
  await Promise.all(Array.from({ length: jobs }, worker));
  return mutants.map(m => outcomes.find(o => o.mutant === m)!);
}

async function hunt(mutant: Mutant, seeds: number): Promise<Outcome> {
  const started = performance.now();
  const { name, scene } = mutant;
  const found = await (scene && !values.property
    ? playScene(name, scene)
    : simulate(mutant, mutant.needs ? SKIPPING_FACTOR * seeds : seeds));
  // A mistake in the mutant's own text is no bug that was caught.
  if (/ is not defined/.test(found.message)) throw new Error(`${mutant.name}: ${found.message}`);
  if (mutant.plan === 'production' && found.property !== null)
    await checkPassesUnchanged(mutant, found.seed);
  return { mutant, hunt: found, seconds: (performance.now() - started) / 1000 };
}

/** These hunts reach seeds that no other check runs, and one that fails without the planted bug shows nothing. */
async function checkPassesUnchanged(mutant: Mutant, seed: number): Promise<void> {
  const file = join(dir, `${mutant.name}-unchanged.mjs`);
  await plant([], 'test/verify/mutants/hunt.ts', file);
  const { property, message } = await runHunt(file, mutant, seed, seed);
  if (property !== null) throw new Error(`seed ${seed} fails without ${mutant.name}: ${message}`);
}

async function playScene(name: string, scene: Scene): Promise<Hunt> {
  const property = (await failsWith(name, scene)) ? 'scene' : null;
  return { seed: 0, seeds: 0, property, message: scene.join(': ') };
}

/** Tries the seed of the table, then all from 1. */
async function simulate(mutant: Mutant, seeds: number): Promise<Hunt> {
  const file = join(dir, `${mutant.name}.mjs`);
  await plant(mutant.edits, 'test/verify/mutants/hunt.ts', file);
  const recorded = values.write ? 0 : seedOf(recordedRow(mutant));
  const found = recorded > 1 ? await runHunt(file, mutant, recorded, recorded) : null;
  return found?.property ? found : runHunt(file, mutant, 1, seeds);
}

function runHunt(
  file: string,
  { stack, plan, needs = '' }: Mutant,
  first: number,
  last: number,
): Promise<Hunt> {
  const where = plan === undefined ? stack : `${stack}/${plan}/${needs}`;
  return new Promise(done => {
    const stdio: ['ignore', 'pipe', 'pipe', 'ipc'] = ['ignore', 'pipe', 'pipe', 'ipc'];
    const args = ['--max-old-space-size=2048', file, where, String(first), String(last)];
    if (values.property !== undefined) args.push(values.property);
    const child = spawn(process.execPath, args, { stdio });
    let output = '';
    let errors = '';
    let seed = first;
    const hang = () => child.kill('SIGKILL');
    let timer = setTimeout(hang, SEED_TIMEOUT_MS);
    child.on('message', (message: { running: number }) => {
      seed = message.running;
      clearTimeout(timer);
      timer = setTimeout(hang, SEED_TIMEOUT_MS);
    });
    child.stdout!.on('data', chunk => (output += chunk));
    child.stderr!.on('data', chunk => (errors = (errors + chunk).slice(-2000)));
    child.on('close', (code, signal) => {
      clearTimeout(timer);
      if (code === 0) return done(JSON.parse(output) as Hunt);
      const why = signal === null ? `exit code ${code}: ${errors}` : 'no end in sight';
      done({ seed, seeds: seed, property: 'crash', message: why });
    });
  });
}

function describe({ mutant, hunt: h, seconds }: Outcome): string {
  const time = `${seconds.toFixed(1)} s`;
  if (h.property === null) return `ESCAPED ${mutant.name} after ${h.seeds} seeds (${time})`;
  const message = h.message.split('\n')[0]!.slice(0, 100);
  return `caught  ${mutant.name} at seed ${h.seed} by ${h.property} (${time}): ${message}`;
}

/** Empty for a mutant that the table lacks. */
function recordedRow({ name }: Mutant): string {
  return TABLE.split('\n').find(row => row.startsWith(`| ${name} |`)) ?? '';
}

function seedOf(row: string): number {
  return Number(row.split('|').at(-2) ?? 0);
}

function rowOf(mutant: Mutant, outcomes: readonly Outcome[]): string {
  const found = outcomes.find(o => o.mutant === mutant)?.hunt;
  if (found === undefined) return recordedRow(mutant);
  const caught = found.property ?? '**escaped**';
  return `| ${mutant.name} | ${mutant.trap} | ${mutant.stack} | ${caught} | ${found.seeds} |`;
}

function writeTable(outcomes: readonly Outcome[]): void {
  const rows = MUTANTS.map(mutant => rowOf(mutant, outcomes)).filter(row => row !== '');
  const columns =
    '| mutant | re-creates | stack | caught by | seeds needed |\n|---|---|---|---|---|';
  const caught = rows.filter(row => !row.includes('**escaped**')).length;
  const median = rows.map(seedOf).sort((a, b) => a - b)[rows.length >> 1];
  const foot = `\n\ncaught ${caught} of ${rows.length}, median ${median} seeds\n`;
  writeFileSync(README, `${HEAD}<!-- table -->\n\n${columns}\n${rows.join('\n')}${foot}`);
}
