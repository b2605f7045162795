// `npm run check`: the gate, which CI runs as well. Changes no file. Stops at the first failure.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { bin, ensureInstalled, root, run } from './lib.mjs';

const script = (name, ...args) => [process.execPath, [join(root, 'scripts', name), ...args]];
const seeds = (stack, range) =>
  script('sim.mjs', '--stack', stack, '--seeds', range, '--workers', '2');

ensureInstalled();
const steps = [
  ['format and lint', bin('biome'), ['ci', '.']],
  ['types', bin('tsc'), ['-p', 'tsconfig.json']],
  ['types of the pure layers', bin('tsc'), ['-p', 'tsconfig.pure.json']],
  ['types of the playground', bin('tsc'), ['-p', 'ui/tsconfig.json']],
  ['imports', bin('depcruise'), ['--config', '.dependency-cruiser.cjs', 'src', 'ui']],
  ['dead code', bin('knip'), []],
  ['all tests', ...script('all-tests.mjs')],
  // It imports the built package, as its readers do.
  ['types of the NestJS example', bin('tsc'), ['-p', 'examples/nest/tsconfig.json']],
  // 3,800 seeds, a hundredth of them twice. `npm run proof -- numbered` goes on from here.
  ['seeds of the core', ...seeds('core', '1-3000')],
  ['seeds with the store', ...seeds('kv', '1-400')],
  ['seeds with embedded nodes', ...seeds('node', '1-150')],
  [
    'seeds with old disks',
    ...script('sim.mjs', '--plan', 'yesterday', '--seeds', '1-200', '--workers', '2'),
  ],
  [
    'seeds with instances',
    ...script('sim.mjs', '--plan', 'instances', '--seeds', '1-50', '--workers', '2'),
  ],
  ['the same hashes on every supported release of Node', ...script('releases.mjs')],
];
if (spawnSync('go', ['version']).status === 0) {
  steps.push(['the client with the newest etcd', bin('tsx'), ['scripts/client.ts', 'newest']]);
} else console.error('Go is missing: the client is not tested with the newest etcd.');
for (const [name, command, args] of steps) {
  console.error(`── ${name}, at ${Math.round(process.uptime())} s`);
  run(command, args);
}
