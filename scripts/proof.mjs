// `npm run proof`: the checks that are too long for CI. Continues after a failure, and lists the failures. Each part
// prints what repeats it. Arguments choose parts: `npm run proof -- seeds chaos`. With --night, the parts that have no
// natural end run for hours.

import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { bin, ensureBuilt, ensureInstalled, root } from './lib.mjs';

const words = process.argv.slice(2);
const LENGTH = words.includes('--night')
  ? { minutes: '60', clientSeconds: '600', chaosRounds: 20, fuzzRounds: '500' }
  : { minutes: '1', clientSeconds: '30', chaosRounds: 1, fuzzRounds: '20' };
const STORMS = ['identity', 'recovery'].map(name => `test/scenarios/${name}-storm.long.test.ts`);

const node = (script, ...args) => [process.execPath, [join(root, 'scripts', script), ...args]];
const tsx = (script, ...args) => [bin('tsx'), [join(root, 'scripts', script), ...args]];
const vitest = (...args) => [bin('vitest'), ['run', ...args]];
/** Seeds that nobody has run yet. */
const seeds = stack =>
  node('sim.mjs', '--stack', stack, '--minutes', LENGTH.minutes, '--workers', '2');
const storms = (size, range) => [
  ...vitest(...STORMS, '-t', `${size} (machines|members)`),
  { KONTIKI_SEED: range },
];

/** CI's test files that check more with KONTIKI_PROOF=1. */
const EXTENDED = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
  .map(path => join('test', path))
  .filter(path => path.endsWith('.test.ts'))
  .filter(path => readFileSync(join(root, path), 'utf8').includes("support/proof.ts'"));

const PARTS = {
  mutants: [
    tsx('mutants.ts'),
    vitest('test/mutants/directed-mutants.proof.test.ts'),
    vitest('test/mutants/identity-mutants.proof.test.ts'),
  ],
  extended: [[...vitest(...EXTENDED, '--maxWorkers', '1'), { KONTIKI_PROOF: '1' }]],
  peers: [
    vitest('test/etcd/peer-changes.proof.test.ts'),
    vitest('test/etcd/leader-deaths.proof.test.ts'),
  ],
  numbered: [
    node('sim.mjs', '--stack', 'core', '--seeds', '201-6600', '--workers', '2'),
    node('sim.mjs', '--stack', 'kv', '--seeds', '31-400', '--workers', '2'),
    node('sim.mjs', '--stack', 'node', '--seeds', '13-300', '--workers', '2'),
  ],
  seeds: ['core', 'kv', 'node'].map(seeds),
  yesterday: [node('sim.mjs', '--plan', 'yesterday', '--seeds', '1-5000', '--workers', '2')],
  repair: [
    node('sim.mjs', '--plan', 'repair', '--stack', 'kv', '--seeds', '1-1000', '--workers', '2'),
    node('sim.mjs', '--plan', 'repair', '--stack', 'node', '--seeds', '1-1000', '--workers', '2'),
    vitest('test/chaos/auto-repair.proof.test.ts'),
    vitest('test/chaos/salvage.proof.test.ts'),
    vitest('test/chaos/disk-space.proof.test.ts'),
  ],
  resize: [
    node('sim.mjs', '--plan', 'resize', '--seeds', '1-300', '--workers', '2'),
    vitest('test/etcd/auto-members.proof.test.ts'),
  ],
  instances: [
    node('sim.mjs', '--plan', 'instances', '--seeds', '1-2000', '--workers', '2'),
    tsx('proof/instances.ts', 'deployment', 'cluster', 'pm2'),
    vitest('test/instances/deployment.proof.test.ts'),
    vitest('test/instances/drained-jobs.proof.test.ts'),
    vitest('test/instances/slow-start.proof.test.ts'),
    vitest('test/instances/postgres.proof.test.ts'),
  ],
  deployment: [tsx('proof/deployment.ts')],
  chart: [tsx('proof/server.ts', 'kubernetes', 'kubernetes-dns-cache')],
  compose: [tsx('proof/server.ts', 'compose')],
  client: [tsx('proof/typescript-client.ts')],
  snapshots: [tsx('proof/snapshot-round-trip.ts', '--etcd', 'newest')],
  backups: [
    vitest('test/etcd/backups.proof.test.ts'),
    vitest('test/etcd/restore-at-start.proof.test.ts'),
  ],
  damage: [vitest('test/chaos/damage-matrix.proof.test.ts')],
  advice: [vitest('test/cli/advice.proof.test.ts')],
  problems: [vitest('test/console/server-problems.proof.test.ts')],
  audit: [tsx('proof/audit-log.ts', '--minutes', LENGTH.minutes)],
  storms: [
    storms(3, '1-1000'),
    storms(5, '1001-2000'),
    [...vitest('test/scenarios/membership-storm.long.test.ts'), { KONTIKI_SEED: '1-500' }],
  ],
  combinations: [[...vitest('test/combination'), { KONTIKI_COMBINATIONS: 'all' }]],
  chaos: Array.from({ length: LENGTH.chaosRounds }, () =>
    vitest('test/chaos', '--maxWorkers', '1'),
  ),
  clients: ['etcd3', 'etcdctl', 'go', 'python', 'etcd3gw'].map(client =>
    tsx('proof/etcd-clients.ts', client, '--seconds', LENGTH.clientSeconds),
  ),
  coredns: [tsx('proof/coredns.ts')],
  kubernetes: [
    tsx('proof/kubernetes-suites.ts', 'storage'),
    tsx('proof/kubernetes-suites.ts', 'api'),
    tsx('proof/kubernetes-control-plane.ts'),
  ],
  differential: [
    ...['1-129', '131-200'].map(range => tsx('proof/differential.ts', '--seeds', range)),
    // In this seed etcd 3.4 leaves out a deletion at the revision where a watch starts. The newest etcd reports it.
    tsx('proof/differential.ts', '--seeds', '130', '--etcd', 'newest'),
    tsx('proof/differential.ts', '--access', '--etcd', 'newest'),
  ],
  fuzz: [
    [
      ...vitest('test/fuzz'),
      { KONTIKI_FUZZ_ROUNDS: LENGTH.fuzzRounds, NODE_OPTIONS: '--max-old-space-size=512' },
    ],
  ],
  rollback: [vitest('test/released/rollback.proof.test.ts')],
  installs: [
    vitest('test/commonjs.proof.test.ts'),
    [...vitest('test/install.proof.test.ts'), { KONTIKI_INSTALLERS: 'npm,pnpm@10,yarn@1' }],
  ],
  'node-versions': [node('proof/node-versions.mjs')],
};

const named = words.filter(word => word !== '--night');
const chosen = named.length > 0 ? named : Object.keys(PARTS);
const unknown = chosen.filter(name => !Object.hasOwn(PARTS, name));
if (unknown.length > 0) {
  console.error(
    `No part is called ${unknown.join(', ')}; there are ${Object.keys(PARTS).join(', ')}.`,
  );
  process.exit(64);
}
ensureInstalled();
ensureBuilt();
const failed = chosen.filter(name => !passes(name));
console.error(failed.length === 0 ? 'All parts passed.' : `FAILED: ${failed.join(', ')}`);
process.exitCode = failed.length === 0 ? 0 : 1;

/** Runs all of a part, whatever fails in it. */
function passes(name) {
  console.error(`── ${name}, ${new Date().toLocaleTimeString()}`);
  const results = PARTS[name].map(([command, args, variables]) => {
    const env = { ...process.env, ...variables };
    return spawnSync(command, args, { cwd: root, stdio: 'inherit', env }).status;
  });
  return results.every(status => status === 0);
}
