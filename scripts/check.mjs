// `npm run check`: the checks that CI runs after `npm test`. No further step starts after a failure.

import { spawn } from 'node:child_process';
import { rmSync } from 'node:fs';
import { setPriority } from 'node:os';
import { COMPILE_CACHE } from '../test/support/compile-cache.ts';
import { answerHelp, bin, ensureBuilt, ensureInstalled, refuseUnknown, root, TSC } from './lib.mjs';

/** The static checks have no time limits, so they yield to the tests, which have. */
const BACKGROUND_NICENESS = 10;

const USAGE = `npm run check -- [static | long]
Runs what CI runs after npm test.
  static  only format, lint, types, imports and dead code
  long    only the long, mock and waiting tests`;
answerHelp(USAGE);
refuseUnknown(['static', 'long'], USAGE);
const given = process.argv.slice(2);

const announce = name => console.error(`── ${name}, at ${Math.round(process.uptime())} s`);

const STATIC_CHECKS = [
  ['types', TSC, ['-p', 'tsconfig.json']],
  ['format and lint', bin('biome'), ['ci', '.']],
  ['types of the pure layers', TSC, ['-p', 'tsconfig.pure.json']],
  ['types of the playground', TSC, ['-p', 'ui/tsconfig.json']],
  // It imports the built package, as its readers do.
  ['types of the NestJS example', TSC, ['-p', 'examples/nest/tsconfig.json']],
  ['imports', bin('depcruise'), ['--config', '.dependency-cruiser.cjs', 'src', 'ui', 'lab']],
  ['dead code', bin('knip'), []],
];

const LONG_TESTS = ['long tests', bin('vitest'), ['run', '--project', 'long', '--project', 'mock']];

/** One at a time, they last about as long as the long tests, and use the time in which those leave a core idle. */
const WAITING_TESTS = [
  'tests that mostly wait',
  bin('vitest'),
  ['run', '--project', 'waiting', '--no-file-parallelism'],
];

const ALONE_TESTS = ['tests that run alone', bin('vitest'), ['run', '--project', 'alone']];

ensureInstalled();
ensureBuilt();
const queue = given.includes('long') ? [] : [...STATIC_CHECKS];
const failed = [];
if (given.includes('static')) {
  await Promise.all([runQueue(), runQueue()]);
} else {
  // The long tests often wait too, so the other checks use the time in which a core would be idle.
  await Promise.all([
    runStep(LONG_TESTS),
    runStep(WAITING_TESTS, { isBackground: true }),
    runQueue({ isBackground: true, niceness: BACKGROUND_NICENESS }),
  ]);
}
if (given.length === 0 && failed.length === 0) await runStep(ALONE_TESTS);
// The long tests leave hundreds of megabytes for programs whose temporary folders are gone.
if (!given.includes('static'))
  rmSync(COMPILE_CACHE.NODE_COMPILE_CACHE, { recursive: true, force: true });
if (failed.length > 0) {
  console.error(`FAILED: ${failed.join(', ')}`);
  process.exit(1);
}
announce('done');

async function runQueue(options) {
  while (queue.length > 0 && failed.length === 0) await runStep(queue.shift(), options);
}

/** The output of a background step is printed when the step ends. That of a failed step is repeated last. */
async function runStep([name, command, args], { isBackground = false, niceness = 0 } = {}) {
  announce(name);
  const stdio = isBackground ? ['ignore', 'pipe', 'pipe'] : 'inherit';
  const child = spawn(command, args, { cwd: root, stdio });
  if (niceness !== 0) lowerPriority(child, niceness);
  const chunks = [];
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', data => chunks.push(data));
  const code = await new Promise(resolve => child.once('close', resolve));
  const print = () => process.stderr.write(Buffer.concat(chunks));
  print();
  if (code === 0) return;
  failed.push(name);
  process.once('exit', print);
}

function lowerPriority({ pid }, niceness) {
  try {
    setPriority(pid, niceness);
  } catch {
    // This process has a lower priority already, which the child has inherited.
  }
}
