// The parts of `npm run proof`. Each has named steps, with the minutes after which a step is stopped.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MACHINE_NEEDS } from '../../test/support/requirements.ts';
import { bin, root } from '../lib.mjs';

/**
 * @typedef {readonly [program: string, args: readonly string[], variables?: Record<string, string>]} Command
 * @typedef {{ limitMinutes: number, commands: readonly Command[] }} Step
 */

const step = (limitMinutes, ...commands) => ({ limitMinutes, commands });
const node = (...args) => [process.execPath, args];
const tsx = (...args) => [bin('tsx'), args];
const platform = (name, ...args) => tsx(`test/platforms/${name}.ts`, ...args);
const etcdTool = (name, ...args) => platform(`etcd-tools/${name}`, ...args);
const sim = line => node('scripts/sim.mjs', ...line.split(' '), '--workers', '2');
const mutation = target => node('test/verify/mutation/measure.ts', target);
const vitest = (...args) => [bin('vitest'), ['run', ...args]];
/** `--maxWorkers` would not override the setting that each project inherits. */
const oneByOne = (...files) => vitest(...files, '--no-file-parallelism');
const seeded = (range, ...args) => [...vitest(...args), { KONTIKI_SEED: range }];

const TESTS = ['src', 'test']
  .flatMap(top => readdirSync(join(root, top), { recursive: true }).map(path => `${top}/${path}`))
  .filter(path => path.endsWith('.test.ts'));

const textOf = path => readFileSync(join(root, path), 'utf8');

/** These files bound real time, or load the machine on purpose. The console's pages do so through their browser. */
const mustRunAlone = path =>
  /console\/page-|chaos\/.*\.proof\./.test(path) || textOf(path).includes('onQuietMachine(');

/** CI's files that import support/proof.ts check more in the proof. */
const isForProof = path =>
  path.endsWith('.proof.test.ts') ||
  mustRunAlone(path) ||
  path in MACHINE_NEEDS ||
  textOf(path).includes('support/proof.ts');

/** It is a step of its own. */
const STORES = ['stores', 'tcp'].map(name => `test/library/run/stores/${name}.proof.test.ts`);

/** The commands for the proof's tests in these folders of `src` and `test`. */
function testsOf(...folders) {
  const files = TESTS.filter(
    path => folders.includes(path.split('/')[1]) && isForProof(path) && !STORES.includes(path),
  );
  const alone = files.filter(mustRunAlone);
  const others = files.filter(path => !alone.includes(path));
  // Without a file name, Vitest would run all tests.
  return [
    ...(alone.length > 0 ? [oneByOne(...alone)] : []),
    ...(others.length > 0 ? [vitest(...others)] : []),
  ];
}

const STORMS = ['identity', 'recovery'].map(
  name => `test/core/scenarios/${name}-storm.long.test.ts`,
);

const NUMBERED_SEEDS = [
  '--stack core --seeds 1-6600',
  '--stack kv --seeds 1-400',
  '--stack node --seeds 1-300',
  '--plan production --seeds 1-400',
  '--plan yesterday --seeds 1-5000',
  '--plan repair --stack kv --seeds 1-1000',
  '--plan repair --stack node --seeds 1-1000',
  '--plan durable --stack node --seeds 1-400',
  '--plan migrations --stack node --seeds 1-200',
  '--plan transactions --stack node --seeds 1-400',
  '--plan read-leases --stack node --seeds 1-400',
  '--plan careless --stack node --seeds 1-400',
  '--plan careless-instances --seeds 1-1000',
  '--plan stored --stack node --seeds 1-500',
  '--plan crashes --seeds 1-1000',
  '--plan crashes --stack node --seeds 1-200',
  '--plan single-crash --seeds 1-200',
  '--plan single-node --seeds 1-500',
  '--plan single-service --seeds 1-300',
  '--plan single-server --seeds 1-300',
  '--plan reused-ids --seeds 1-1000',
  '--plan resize --seeds 1-300',
  '--plan declared --stack node --seeds 1-500',
  '--plan instances --seeds 1-2000',
];

/** Long series of seeds, and the tests of the tests. Only `--night` runs them unasked. */
export const NIGHTLY_PARTS = {
  'more-seeds': {
    'numbered-seeds': step(300, ...NUMBERED_SEEDS.map(sim)),
    storms: step(
      60,
      seeded('1-1000', ...STORMS, '-t', '3 (machines|members)'),
      seeded('1001-2000', ...STORMS, '-t', '5 (machines|members)'),
      seeded('1-500', 'test/core/scenarios/membership-storm.long.test.ts'),
      seeded('4-300', 'test/library/scenarios/lineage.long.test.ts', '-t', 'seed'),
    ),
    'sqlite-model': step(40, seeded('1-1000', 'test/library/sqlite/model.long.test.ts')),
    differential: step(
      40,
      ...['1-129', '131-200'].map(range => etcdTool('differential', '--seeds', range)),
    ),
  },
  'mutation-samples': {
    'storage-mutants': step(60, mutation('storage')),
    'driver-mutants': step(60, mutation('driver')),
    'run-mutants': step(120, mutation('run')),
  },
  'planted-bugs': {
    mutants: step(40, tsx('scripts/mutants.ts')),
    'verify-tests': step(120, ...testsOf('verify')),
    lab: step(
      40,
      node('scripts/lab.mjs', 'lab/reference/raft.ts', '--seeds', '50'),
      node('scripts/lab.mjs', 'lab/reference/service.ts', '--seeds', '20'),
      node('scripts/lab.mjs', '--seeds', '10'),
    ),
    'lab-mutants': step(60, tsx('test/verify/lab-kit/mutation/measure.ts')),
    'lab-service-mutants': step(20, tsx('test/verify/lab-kit/mutation/measure.ts', 'services')),
    coverage: step(60, tsx('scripts/sim-coverage.ts', '--seeds', '1-200')),
  },
};

/**
 * The parts before a release.
 *
 * @param {boolean} isNight whether the steps without a natural end run for longer, and with all installers
 * @returns {Record<string, Record<string, Step>>}
 */
export function proofParts(isNight) {
  const { minutes, clientSeconds, chaosRounds, fuzzRounds } = isNight
    ? { minutes: 30, clientSeconds: 600, chaosRounds: 20, fuzzRounds: 500 }
    : { minutes: 2, clientSeconds: 30, chaosRounds: 1, fuzzRounds: 20 };
  const unexplored = ['--stack core', '--stack kv', '--stack node', '--plan all'];
  const packageVariables = isNight
    ? { KONTIKI_NIGHT: '1', KONTIKI_INSTALLERS: 'npm@11,npm@12,pnpm@10,yarn@1' }
    : {};
  return {
    releases: { 'compat-tests': step(60, ...testsOf('compat')) },
    seeds: {
      'new-seeds': step(
        10 + 4 * minutes,
        ...unexplored.map(what => sim(`${what} --minutes ${minutes}`)),
      ),
      'kept-seeds': step(
        20,
        vitest(...['kept-seeds', 'plans'].map(name => `test/verify/sim/${name}.long.test.ts`)),
      ),
      fuzz: step(10 + fuzzRounds / 5, [
        ...vitest('test/verify/fuzz'),
        { KONTIKI_FUZZ_ROUNDS: `${fuzzRounds}`, NODE_OPTIONS: '--max-old-space-size=512' },
      ]),
      // The proof's further seeds of the core's tests take over half an hour, and fail no further mutant.
      mutation: step(120, [...mutation('core'), { KONTIKI_PROOF: '0' }], mutation('library')),
    },
    library: {
      'library-tests': step(120, ...testsOf('core', 'shared', 'library')),
      instances: step(30, platform('instances', 'deployment', 'cluster', 'pm2')),
      applications: step(120, platform('applications')),
      stores: step(45, oneByOne(...STORES)),
    },
    server: {
      'server-tests': step(120, ...testsOf('etcd', 'cli')),
      audit: step(10 + minutes, tsx('test/etcd/server/audit-log.ts', '--minutes', `${minutes}`)),
      combinations: step(40, [...vitest('test/etcd/combination'), { KONTIKI_COMBINATIONS: 'all' }]),
      chaos: step(
        10 + 5 * chaosRounds,
        ...Array(chaosRounds).fill(vitest('test/etcd/chaos/chaos.alone.test.ts')),
      ),
    },
    'etcd-tools': {
      clients: step(
        40 + clientSeconds / 10,
        etcdTool('typescript-client'),
        ...['etcd3', 'etcdctl', 'go', 'python', 'etcd3gw'].map(client =>
          etcdTool('etcd-clients', client, '--seconds', `${clientSeconds}`),
        ),
      ),
      snapshots: step(30, etcdTool('snapshot-round-trip', '--etcd', 'newest')),
      coredns: step(20, etcdTool('coredns')),
      kubernetes: step(
        60,
        etcdTool('kubernetes-suites', 'storage'),
        etcdTool('kubernetes-suites', 'api'),
        etcdTool('kubernetes-control-plane'),
      ),
      'newest-etcd': step(
        20,
        // In this seed etcd 3.4 leaves out a deletion at the revision where a watch starts. The newest etcd reports it.
        etcdTool('differential', '--seeds', '130', '--etcd', 'newest'),
        etcdTool('differential', '--access', '--etcd', 'newest'),
      ),
    },
    platforms: {
      deployment: step(120, platform('deployment')),
      'app-chart': step(45, platform('with-disks', 'shop')),
      'run-chart': step(45, platform('with-disks', 'run', 'run-compose', 'run-upgrade')),
      images: step(45, platform('with-disks', 'image', 'image-compose')),
      'one-address': step(15, platform('one-address')),
      seats: step(45, platform('with-disks', 'seats', 'corrections', 'compose')),
      chart: step(120, platform('server', 'kubernetes', 'kubernetes-dns-cache')),
      compose: step(30, platform('server', 'compose')),
      systemd: step(60, platform('systemd')),
    },
    packages: {
      'package-tests': step(
        90,
        ...testsOf('platforms').map(command => [...command, packageVariables]),
      ),
      frameworks: step(45, platform('frameworks')),
      'node-versions': step(15, node('test/platforms/node-versions.mjs')),
      newcomer: step(45, node('test/platforms/newcomer.mjs', ...(isNight ? [] : ['26.9.0/11']))),
      site: step(15, node('scripts/site.mjs')),
    },
  };
}
