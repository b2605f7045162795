// `npm run check`: the checks that CI runs after `npm test`. Changes no file. Stops at the first failure.
// `npm run check -- static` runs only the format, lint, type, import and dead-code checks.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { bin, ensureBuilt, ensureInstalled, root, run } from './lib.mjs';

const script = (name, ...args) => [process.execPath, [join(root, 'scripts', name), ...args]];
const seeds = (range, ...what) => script('sim.mjs', ...what, '--seeds', range, '--workers', '2');
const announce = name => console.error(`── ${name}, at ${Math.round(process.uptime())} s`);

/** Each uses one core, so two run at a time. */
const STATIC_CHECKS = [
  ['types', bin('tsc'), ['-p', 'tsconfig.json']],
  ['format and lint', bin('biome'), ['ci', '.']],
  ['types of the pure layers', bin('tsc'), ['-p', 'tsconfig.pure.json']],
  ['types of the playground', bin('tsc'), ['-p', 'ui/tsconfig.json']],
  // It imports the built package, as its readers do.
  ['types of the NestJS example', bin('tsc'), ['-p', 'examples/nest/tsconfig.json']],
  ['imports', bin('depcruise'), ['--config', '.dependency-cruiser.cjs', 'src', 'ui']],
  ['dead code', bin('knip'), []],
];

const STEPS = [
  ['long tests', ...script('long-tests.mjs')],
  // A hundredth of the seeds run twice. `npm run proof` goes on from these numbers.
  ['seeds of the core', ...seeds('1-400', '--stack', 'core')],
  ['seeds with the store', ...seeds('1-60', '--stack', 'kv')],
  ['seeds with embedded nodes', ...seeds('1-20', '--stack', 'node')],
  ['seeds with old disks', ...seeds('1-40', '--plan', 'yesterday')],
  ['seeds with automatic repair', ...seeds('1-10', '--plan', 'repair', '--stack', 'kv')],
  ['seeds with instances', ...seeds('1-10', '--plan', 'instances')],
  ['the oldest supported release of Node', ...script('proof/node-versions.mjs', '20.19.0')],
];

ensureInstalled();
ensureBuilt();
const waiting = [...STATIC_CHECKS];
const results = await Promise.all([runStaticChecks(waiting), runStaticChecks(waiting)]);
if (results.includes(false)) process.exit(1);
for (const [name, command, args] of process.argv.includes('static') ? [] : STEPS) {
  announce(name);
  run(command, args);
}
announce('done');

/** Takes checks from the shared list until it is empty. Resolves to whether they passed. */
async function runStaticChecks(list) {
  while (list.length > 0) {
    const [name, command, args] = list.shift();
    announce(name);
    const child = spawn(command, args, { cwd: root, stdio: 'inherit' });
    if ((await new Promise(resolve => child.once('close', resolve))) === 0) continue;
    console.error(`FAILED: ${name}`);
    list.length = 0;
    return false;
  }
  return true;
}
