// `npm run check`: the checks that CI runs after `npm test`. Stops at the first failure.

import { spawn } from 'node:child_process';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { answerHelp, bin, ensureBuilt, ensureInstalled, refuseUnknown, root, run } from './lib.mjs';

/** Not the lowest priority, because the simulator limits the real time of a seed. */
const BACKGROUND_NICENESS = 5;

const USAGE = `npm run check -- [static | long]
Runs what CI runs after npm test.
  static  only format, lint, types, imports and dead code
  long    only the long and the waiting tests, and SQLite's quick ones`;
answerHelp(USAGE);
refuseUnknown(['static', 'long'], USAGE);
const given = process.argv.slice(2);

const script = (name, ...args) => [process.execPath, [join(root, 'scripts', name), ...args]];
const seeds = (range, ...what) => script('sim.mjs', ...what, '--seeds', range, '--workers', '1');
const announce = name => console.error(`── ${name}, at ${Math.round(process.uptime())} s`);

const STATIC_CHECKS = [
  ['types', bin('tsc'), ['-p', 'tsconfig.json']],
  ['format and lint', bin('biome'), ['ci', '.']],
  ['types of the pure layers', bin('tsc'), ['-p', 'tsconfig.pure.json']],
  ['types of the playground', bin('tsc'), ['-p', 'ui/tsconfig.json']],
  // It imports the built package, as its readers do.
  ['types of the NestJS example', bin('tsc'), ['-p', 'examples/nest/tsconfig.json']],
  ['imports', bin('depcruise'), ['--config', '.dependency-cruiser.cjs', 'src', 'ui', 'lab']],
  ['dead code', bin('knip'), []],
];

/** A hundredth of the seeds run twice. `npm run proof` goes on from these numbers. */
const SEEDS = [
  ['seeds of the core', ...seeds('1-100', '--stack', 'core')],
  ['seeds with the store', ...seeds('1-15', '--stack', 'kv')],
  ['seeds with embedded nodes', ...seeds('1-6', '--stack', 'node')],
  ['seeds with durable machines', ...seeds('1-3', '--plan', 'durable', '--stack', 'node')],
  ['seeds with careless releases', ...seeds('1-6', '--plan', 'careless', '--stack', 'node')],
  ['seeds with careless releases on instances', ...seeds('1-4', '--plan', 'careless-instances')],
  ['seeds with transactions', ...seeds('1-4', '--plan', 'transactions', '--stack', 'node')],
  ['seeds with hints of crashes', ...seeds('1-20', '--plan', 'crashes')],
  ['seeds with one crash', ...seeds('1-6', '--plan', 'single-crash')],
  ['seeds with old disks', ...seeds('1-20', '--plan', 'yesterday')],
  ['seeds with automatic repair', ...seeds('1-10', '--plan', 'repair', '--stack', 'kv')],
  ['seeds with resizing', ...seeds('1-1', '--plan', 'resize')],
  ['seeds with retired nodes', ...seeds('1-4', '--plan', 'declared', '--stack', 'node')],
  ['seeds with whole servers', ...seeds('1-6', '--plan', 'production')],
  ['seeds with one fault of a node', ...seeds('1-6', '--plan', 'single-node')],
  ['seeds with one fault of a service', ...seeds('1-6', '--plan', 'single-service')],
  ['seeds with one fault of a server', ...seeds('1-4', '--plan', 'single-server')],
  ['seeds with instances', ...seeds('1-2', '--plan', 'instances')],
];

/** With SQLite's quick tests, which `npm test` has skipped if it ran on an older Node. */
const LONG_TESTS = [
  'long tests',
  bin('vitest'),
  ['run', '--project', 'long', '--project', 'sqlite'],
];

const WAITING_TESTS = [
  'tests that mostly wait',
  bin('vitest'),
  ['run', '--project', 'waiting', '--no-file-parallelism'],
];

const LAST_STEPS = [
  ['tests that run alone', bin('vitest'), ['run', '--project', 'alone']],
  [
    'the oldest and the newest Node',
    process.execPath,
    ['test/platforms/node-versions.mjs', '20.19.0', '26'],
  ],
];

ensureInstalled();
ensureBuilt();
if (given.includes('long')) {
  run(LONG_TESTS[1], [...LONG_TESTS[2], '--project', 'waiting']);
  process.exit(0);
}
const isStatic = given.includes('static');
// Each of these steps computes on one core. They run beside the long tests, which spend much of their time waiting.
const queue = isStatic ? [...STATIC_CHECKS] : [...STATIC_CHECKS, ...SEEDS];
const failed = [];
await Promise.all(
  isStatic ? [runQueue(), runQueue()] : [runStep(LONG_TESTS).then(runQueue), runInBackground()],
);
if (failed.length > 0) {
  console.error(`FAILED: ${failed.join(', ')}`);
  process.exit(1);
}
for (const [name, command, args] of isStatic ? [] : LAST_STEPS) {
  announce(name);
  run(command, args);
}
announce('done');

async function runInBackground() {
  await runQueue({ isBackground: true, niceness: BACKGROUND_NICENESS });
  if (failed.length === 0) await runStep(WAITING_TESTS, { isBackground: true });
}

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
