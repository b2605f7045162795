// The parts of `npm run proof`: the minutes after which each is stopped, its inputs, and its commands.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BUILD, LIBRARY, MANUAL, REPLICA, SERVER, src } from '../checks/areas.mjs';
import { hashOfInputs, projectFiles } from '../checks/inputs.mjs';
import { bin, root } from '../lib.mjs';

/**
 * @typedef {readonly [command: string, args: readonly string[], variables?: Record<string, string>]} Step
 * @typedef {{ limitMinutes: number, inputs: readonly string[], steps: readonly Step[] }} Part
 */

const node = (script, ...args) => [process.execPath, [join(root, 'scripts', script), ...args]];
const tsx = (script, ...args) => [bin('tsx'), [join(root, 'scripts', script), ...args]];
const vitest = (...args) => [bin('vitest'), ['run', ...args]];
/** `--maxWorkers` would not override the setting that each project inherits. */
const oneByOne = (...files) => vitest(...files, '--no-file-parallelism');
const proofs = (...names) => oneByOne(...names.map(name => `test/${name}.proof.test.ts`));
const sim = (...args) => node('sim.mjs', ...args, '--workers', '2');
const part = (limitMinutes, inputs, ...steps) => ({ limitMinutes, inputs, steps });

// Inputs are the beginnings of paths. The tests and scripts of a part's steps count without being listed.
const ALL = [''];
const SERVERS = [...REPLICA, ...SERVER, ...BUILD];
const SERVICES = [...REPLICA, ...LIBRARY, 'src/shared/console/', 'examples/', ...BUILD];
const BOTH = [...SERVERS, ...SERVICES];
const SIMULATOR = [
  ...REPLICA,
  ...src(
    'sim check cli/sim node instances stores coordination health console etcd kv api grpc client',
  ),
];
const LAB = ['scripts/proof/', 'deploy/'];

const STORMS = ['identity', 'recovery'].map(
  name => `test/core/scenarios/${name}-storm.long.test.ts`,
);
const storms = (size, range) => [
  ...vitest(...STORMS, '-t', `${size} (machines|members)`),
  { KONTIKI_SEED: range },
];

const CI_TESTS = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
  .map(path => join('test', path))
  .filter(path => path.endsWith('.test.ts') && !path.endsWith('.proof.test.ts'));
const calls = (path, name) => readFileSync(join(root, path), 'utf8').includes(`${name}(`);

/** CI's test files that check more with KONTIKI_PROOF=1. The console's pages do so through their browser. */
const EXTENDED = CI_TESTS.filter(
  path => path.includes('console/page-') || calls(path, 'onQuietMachine'),
);
const SAMPLED = CI_TESTS.filter(path => calls(path, 'sampledInCi'));

/**
 * @param {boolean} isNight whether the parts without a natural end run for hours
 * @returns {Record<string, Part>}
 */
export function proofParts(isNight) {
  const { minutes, clientSeconds, chaosRounds, fuzzRounds } = isNight
    ? { minutes: 60, clientSeconds: 600, chaosRounds: 20, fuzzRounds: 500 }
    : { minutes: 1, clientSeconds: 30, chaosRounds: 1, fuzzRounds: 20 };
  return {
    // CI leaves out the groups whose inputs have not changed. These tests run as they do there.
    'long-tests': part(60, ALL, [...node('long-tests.mjs', '--all'), { KONTIKI_PROOF: '0' }]),
    mutants: part(
      40,
      [...SIMULATOR, 'test/verify/mutants/'],
      tsx('mutants.ts'),
      proofs('mutants/directed-mutants', 'mutants/identity-mutants'),
    ),
    lab: part(
      40,
      [...SIMULATOR, 'lab/', 'ui/engine/figure-2.ts', 'test/verify/mutants/'],
      node('lab.mjs', 'test/verify/lab-kit/fixture-raft.ts', '--seeds', '200'),
      node('lab.mjs', '--seeds', '10'),
      proofs('lab-kit/planted-bugs'),
    ),
    extended: part(20, ALL, oneByOne(...EXTENDED)),
    variants: part(20, ALL, vitest(...SAMPLED)),
    numbered: part(
      60,
      SIMULATOR,
      sim('--stack', 'core', '--seeds', '101-6600'),
      sim('--stack', 'kv', '--seeds', '16-400'),
      sim('--stack', 'node', '--seeds', '7-300'),
    ),
    // Seeds that nobody has run yet.
    seeds: part(
      10 + 4 * minutes,
      SIMULATOR,
      ...['core', 'kv', 'node'].map(stack => sim('--stack', stack, '--minutes', `${minutes}`)),
      sim('--plan', 'all', '--minutes', `${minutes}`),
    ),
    production: part(30, SIMULATOR, sim('--plan', 'production', '--seeds', '7-400')),
    replays: part(20, SIMULATOR, proofs('sim/server-replay')),
    coverage: part(60, SIMULATOR, tsx('sim-coverage.ts', '--seeds', '1-200')),
    yesterday: part(30, SIMULATOR, sim('--plan', 'yesterday', '--seeds', '21-5000')),
    repair: part(
      60,
      [...SIMULATOR, ...SERVERS],
      sim('--plan', 'repair', '--stack', 'kv', '--seeds', '11-1000'),
      sim('--plan', 'repair', '--stack', 'node', '--seeds', '1-1000'),
      proofs('chaos/disk-space'),
    ),
    durable: part(30, SIMULATOR, sim('--plan', 'durable', '--stack', 'node', '--seeds', '4-400')),
    migrations: part(
      30,
      SIMULATOR,
      sim('--plan', 'migrations', '--stack', 'node', '--seeds', '4-200'),
    ),
    transactions: part(
      30,
      SIMULATOR,
      sim('--plan', 'transactions', '--stack', 'node', '--seeds', '5-400'),
    ),
    careless: part(30, SIMULATOR, sim('--plan', 'careless', '--stack', 'node', '--seeds', '7-400')),
    stored: part(30, SIMULATOR, sim('--plan', 'stored', '--stack', 'node', '--seeds', '4-500')),
    single: part(
      30,
      [...SIMULATOR, ...SERVERS],
      sim('--plan', 'single-node', '--seeds', '7-500'),
      sim('--plan', 'single-service', '--seeds', '7-300'),
      sim('--plan', 'single-server', '--seeds', '5-300'),
    ),
    resize: part(
      30,
      [...SIMULATOR, ...SERVERS],
      sim('--plan', 'resize', '--seeds', '2-300'),
      proofs('etcd/auto-members'),
    ),
    instances: part(
      60,
      [...SIMULATOR, ...SERVICES, ...LAB],
      sim('--plan', 'instances', '--seeds', '3-2000'),
      tsx('proof/instances.ts', 'deployment', 'cluster', 'pm2'),
      proofs(
        ...['deployment', 'drained-jobs', 'lease-seeds', 'client-seeds', 'slow-start'].map(
          name => `instances/${name}`,
        ),
      ),
      oneByOne('test/library/instances/lease-model.long.test.ts'),
    ),
    replicas: part(30, SERVICES, proofs('instances/failures')),
    deployment: part(120, [...SERVICES, ...LAB], tsx('proof/deployment.ts')),
    seats: part(45, [...SERVICES, ...LAB], tsx('proof/seats.ts')),
    frameworks: part(45, [...SERVICES, 'docs/guide/deployment.md'], tsx('proof/frameworks.ts')),
    chart: part(
      120,
      [...SERVERS, ...LAB],
      tsx('proof/server.ts', 'kubernetes', 'kubernetes-dns-cache'),
    ),
    compose: part(30, [...SERVERS, ...LAB], tsx('proof/server.ts', 'compose')),
    systemd: part(60, [...SERVERS, ...LAB], tsx('proof/systemd.ts')),
    client: part(
      20,
      [...SERVERS, 'packages/', 'test/platforms/etcd-tools/clients/'],
      tsx('proof/typescript-client.ts'),
    ),
    snapshots: part(30, SERVERS, tsx('proof/snapshot-round-trip.ts', '--etcd', 'newest')),
    backups: part(30, BOTH, proofs('etcd/backups', 'etcd/restore-at-start'), [
      ...vitest('test/library/scenarios/lineage.long.test.ts', '-t', 'seed'),
      { KONTIKI_SEED: '4-300' },
    ]),
    damage: part(30, BOTH, proofs('chaos/damage-matrix', 'chaos/salvage', 'chaos/auto-repair')),
    advice: part(15, BOTH, proofs('cli/advice')),
    problems: part(15, [...BOTH, 'ui/console/'], proofs('health/server', 'health/mixed-service')),
    audit: part(10 + minutes, SERVERS, tsx('proof/audit-log.ts', '--minutes', `${minutes}`)),
    storms: part(40, SIMULATOR, storms(3, '1-1000'), storms(5, '1001-2000'), [
      ...vitest('test/core/scenarios/membership-storm.long.test.ts'),
      { KONTIKI_SEED: '1-500' },
    ]),
    combinations: part(40, BOTH, [
      ...vitest('test/etcd/combination'),
      { KONTIKI_COMBINATIONS: 'all' },
    ]),
    sqlite: part(
      15,
      [...REPLICA, ...LIBRARY],
      vitest('test/library/sqlite/processes.long.test.ts'),
    ),
    limits: part(
      20,
      BOTH,
      proofs(
        ...['full-disk', 'greedy-clients', 'memory-limit', 'quota', 'scarce', 'small-heap'].map(
          name => `chaos/${name}`,
        ),
      ),
    ),
    chaos: part(
      10 + 5 * chaosRounds,
      BOTH,
      proofs('chaos/thread'),
      ...Array(chaosRounds).fill(vitest('test/etcd/chaos/chaos.alone.test.ts')),
    ),
    clients: part(
      20 + clientSeconds / 10,
      [...SERVERS, 'test/platforms/etcd-tools/clients/'],
      ...['etcd3', 'etcdctl', 'go', 'python', 'etcd3gw'].map(client =>
        tsx('proof/etcd-clients.ts', client, '--seconds', `${clientSeconds}`),
      ),
    ),
    coredns: part(20, [...SERVERS, 'test/platforms/etcd-tools/coredns/'], tsx('proof/coredns.ts')),
    kubernetes: part(
      60,
      [...SERVERS, 'test/platforms/etcd-tools/kubernetes/'],
      tsx('proof/kubernetes-suites.ts', 'storage'),
      tsx('proof/kubernetes-suites.ts', 'api'),
      tsx('proof/kubernetes-control-plane.ts'),
    ),
    differential: part(
      40,
      SERVERS,
      ...['1-129', '131-200'].map(range => tsx('proof/differential.ts', '--seeds', range)),
      // In this seed etcd 3.4 leaves out a deletion at the revision where a watch starts. The newest etcd reports it.
      tsx('proof/differential.ts', '--seeds', '130', '--etcd', 'newest'),
      tsx('proof/differential.ts', '--access', '--etcd', 'newest'),
    ),
    fuzz: part(
      10 + fuzzRounds / 5,
      ['src/'],
      [
        ...vitest('test/verify/fuzz'),
        { KONTIKI_FUZZ_ROUNDS: `${fuzzRounds}`, NODE_OPTIONS: '--max-old-space-size=512' },
      ],
    ),
    installs: part(60, ALL, [
      ...proofs('commonjs', 'install'),
      { KONTIKI_INSTALLERS: 'npm@10,npm@11,npm@12,pnpm@10,yarn@1' },
    ]),
    'node-versions': part(15, [...SIMULATOR, ...SERVERS], node('proof/node-versions.mjs')),
    'oldest-node': part(15, ALL, node('proof/oldest-node.mjs')),
    runtimes: part(20, [...BOTH, 'test/platforms/runtimes/'], proofs('runtimes/bun-and-deno')),
    site: part(
      15,
      [
        'site/',
        'src/',
        ...MANUAL,
        'ARCHITECTURE.md',
        'CHANGELOG.md',
        'CONTRIBUTING.md',
        'SECURITY.md',
      ],
      node('site.mjs'),
    ),
    newcomer: part(45, ALL, node('proof/newcomer.mjs')),
  };
}

/**
 * @param {Part} part
 * @returns {string | null} the hash of its inputs, programs and arguments; null if that is in doubt
 */
export function hashOfPart({ inputs, steps }, directory = root) {
  const local = word => word.replace(`${directory}/`, '');
  const commands = steps.map(([, args, variables]) => [args.map(local), variables]);
  const named = commands.flatMap(([args]) => args).filter(word => /^(test|scripts)\//.test(word));
  const files = projectFiles(directory) ?? [];
  const programs = files.filter(file => named.some(path => file.startsWith(path)));
  return hashOfInputs({ paths: inputs, programs, settings: JSON.stringify(commands) }, directory);
}
