// `npm run proof`: what takes hours. Goes on after a failure, and says at the end what failed; each part prints what
// repeats it. Arguments choose parts: `npm run proof -- seeds chaos`.

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { bin, ensureBuilt, ensureInstalled, root } from './lib.mjs';

const STORM_SEEDS = { IDENTITY_SEEDS: '1000', RECOVERY_SEEDS: '300' };
const STORMS = ['identity', 'recovery'].map(name => `test/scenarios/${name}-storm.long.test.ts`);
const CHAOS_ROUNDS = 20;

const node = (script, ...args) => [process.execPath, [join(root, 'scripts', script), ...args]];
const tsx = (script, ...args) => [bin('tsx'), [join(root, 'scripts', script), ...args]];
const vitest = (...args) => [bin('vitest'), ['run', ...args]];
/** Seeds that nobody has run yet. */
const seeds = (stack, hours) =>
  node('sim.mjs', '--stack', stack, '--hours', String(hours), '--workers', '2');

const PARTS = {
  mutants: [tsx('mutants.ts')],
  numbered: [
    node('sim.mjs', '--stack', 'core', '--seeds', '3001-6600', '--workers', '2'),
    node('sim.mjs', '--stack', 'node', '--seeds', '151-300', '--workers', '2'),
  ],
  seeds: [seeds('core', 1), seeds('kv', 1), seeds('node', 1)],
  yesterday: [node('sim.mjs', '--plan', 'yesterday', '--seeds', '1-5000', '--workers', '2')],
  instances: [
    node('sim.mjs', '--plan', 'instances', '--seeds', '1-2000', '--workers', '2'),
    tsx('instances.ts'),
  ],
  client: [tsx('client.ts')],
  snapshots: [tsx('round-trip.ts', '--etcd', 'newest')],
  audit: [tsx('audit.ts')],
  storms: [vitest(...STORMS)],
  chaos: Array.from({ length: CHAOS_ROUNDS }, () => vitest('test/chaos', '--maxWorkers', '1')),
  clients: ['etcd3', 'etcdctl'].map(client => tsx('clients.ts', client, '--seconds', '600')),
  differential: [
    tsx('differential.ts', '--seeds', '1-200'),
    tsx('differential.ts', '--access', '--etcd', 'newest'),
  ],
  installs: [vitest('test/install.long.test.ts')],
  releases: [node('releases.mjs')],
};

const chosen = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(PARTS);
const unknown = chosen.filter(name => !Object.hasOwn(PARTS, name));
if (unknown.length > 0) {
  console.error(
    `No part is called ${unknown.join(', ')}; there are ${Object.keys(PARTS).join(', ')}.`,
  );
  process.exit(64);
}
ensureInstalled();
ensureBuilt();
const failed = chosen.filter(name => !holds(name));
console.error(failed.length === 0 ? 'All of it holds.' : `FAILED: ${failed.join(', ')}`);
process.exitCode = failed.length === 0 ? 0 : 1;

/** Runs all of a part, whatever fails in it. */
function holds(name) {
  console.error(`── ${name}, ${new Date().toLocaleTimeString()}`);
  const env = { ...process.env, ...STORM_SEEDS, KONTIKI_INSTALLERS: 'pnpm@10,yarn@1' };
  const results = PARTS[name].map(([command, args]) => {
    return spawnSync(command, args, { cwd: root, stdio: 'inherit', env }).status;
  });
  return results.every(status => status === 0);
}
