// The groups of long tests that CI runs only when their inputs have changed, and the record of their last pass.
// A long test that is in no group always runs, as those of test/compat/samples do.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../lib.mjs';
import { BUILD, LIBRARY, MANUAL, REPLICA, SERVER, src } from './areas.mjs';
import { hashOfInputs } from './inputs.mjs';

const CALENDAR = ['calendar', 'cron-syntax', 'daylight-saving', 'interval', 'stored/one-off'];

/**
 * `tests` and `inputs` are the beginnings of paths. A test belongs to the first group that matches it. The inputs are the
 * code that the tests guard. test/check-inputs.test.ts checks them against the planted bugs.
 * @type {Record<string, { tests: readonly string[], inputs: readonly string[] }>}
 */
export const GROUPS = {
  documents: {
    tests: [
      'test/compat/docs/',
      'test/examples.',
      'test/library/instances/examples.',
      'test/shared/alerts/',
    ],
    inputs: [...MANUAL, ...src('cli entry frameworks testing health etcd/metrics node/observed')],
  },
  packages: {
    tests: ['test/package.', 'test/etcd/client/package.', 'test/permission-model.'],
    inputs: [...BUILD, 'packages/', 'scripts/client-package.mjs', 'test/compat/surface/now.txt'],
  },
  frameworks: {
    tests: ['test/library/instances/framework-versions.'],
    inputs: src('frameworks entry'),
  },
  charts: {
    tests: ['test/platforms/deploy/'],
    inputs: ['deploy/', '.github/', ...src('cli/serve etcd/config etcd/metrics node/observed')],
  },
  playground: {
    tests: ['test/verify/playground/'],
    inputs: ['ui/', ...src('raft')],
  },
  browsers: {
    tests: ['test/shared/console/'],
    inputs: ['ui/', ...src('raft console health etcd/console'), 'src/library/frameworks/console'],
  },
  programs: {
    tests: ['test/compat/programs/programs.'],
    inputs: ['test/compat/programs/', ...BUILD, ...REPLICA, ...LIBRARY, ...src('testing check')],
  },
  commands: {
    tests: ['test/compat/programs/'],
    inputs: ['test/compat/programs/', ...src('base cli client etcd/config sim')],
  },
  'old-nodes': {
    tests: ['library.', 'locks-and-jobs.', 'rollback.'].map(name => `test/compat/released/${name}`),
    inputs: [...REPLICA, ...src('node instances stores entry coordination')],
  },
  'old-servers': {
    tests: ['test/compat/released/', 'test/etcd/server/catch-up.'],
    inputs: [...REPLICA, ...src('etcd kv api cli/serve node/thread')],
  },
  sweeps: {
    tests: ['test/verify/sim/sweep.', 'test/cli/sim.', 'test/verify/mutants/'],
    inputs: ['test/verify/mutants/', ...REPLICA, ...src('sim check cli/sim')],
  },
  simulator: {
    tests: ['src/verify/sim/', 'test/verify/sim/'],
    inputs: [
      ...['test/verify/mutants/', ...REPLICA],
      ...src('sim check node instances stores coordination health etcd kv api'),
    ],
  },
  scenarios: {
    tests: ['test/core/scenarios/', 'test/etcd/chaos/service.', 'test/etcd/chaos/thread-start.'],
    inputs: [...REPLICA, ...src('node entry coordination kv etcd/startup')],
  },
  lab: {
    tests: ['test/verify/lab-kit/'],
    inputs: ['lab/', 'ui/', 'scripts/lab.mjs', ...REPLICA, ...src('sim check node/calls cli/demo')],
  },
  chaos: {
    tests: ['test/etcd/chaos/', 'test/etcd/combination/'],
    inputs: [
      ...REPLICA,
      ...src('kv etcd/startup etcd/corruption etcd/member node/backups node/thread'),
    ],
  },
  clients: {
    tests: ['test/cli/', 'test/etcd/client/'],
    inputs: [...REPLICA, ...SERVER],
  },
  server: {
    tests: ['test/etcd/server/', 'test/etcd/access/'],
    // Of the coordination module, the server uses only the calendar, for its backups.
    inputs: [
      ...REPLICA,
      ...SERVER.filter(path => path !== 'src/shared/coordination/'),
      'src/shared/coordination/system-calendar',
      ...CALENDAR.map(name => `src/shared/coordination/schedules/${name}`),
    ],
  },
  'other-nodes': {
    tests: ['test/sqlite-on-other-nodes.'],
    inputs: ['test/library/sqlite/', ...src('sqlite node/durable node/transactions')],
  },
  library: {
    tests: [
      'test/library/instances/',
      'test/shared/health/',
      'test/library/sqlite/',
      'src/library/node/',
    ],
    inputs: [...REPLICA, ...LIBRARY, ...src('testing')],
  },
};

export const PASSED_FILE = join(root, '.ci', 'passed.json');
export const DURATIONS_FILE = join(root, '.ci', 'durations.json');

/**
 * @param {string} test
 * @returns {string | undefined} undefined for a test that always runs
 */
export function groupOf(test, groups = GROUPS) {
  return Object.keys(groups).find(name => groups[name].tests.some(path => test.startsWith(path)));
}

/**
 * @param {readonly string[]} longTests
 * @param {Record<string, unknown>} passed the hash of each group at its last pass
 * @returns {{ name: string, files: string[], hash: string | null, isDue: boolean }[]}
 */
export function groupsOf(longTests, passed, groups = GROUPS, directory = root) {
  return Object.entries(groups).map(([name, { inputs }]) => {
    const files = longTests.filter(file => groupOf(file, groups) === name);
    const hash = hashOfInputs({ paths: inputs, programs: files }, directory);
    return { name, files, hash, isDue: hash === null || hash !== passed[name] };
  });
}

/**
 * @param {string} file
 * @returns {Record<string, any>} empty if the file is missing or damaged, as after a conflict in a merge
 */
export function readTable(file) {
  try {
    return { ...JSON.parse(readFileSync(file, 'utf8')) };
  } catch {
    return {};
  }
}

/**
 * @param {string} file
 * @param {Record<string, unknown>} table
 */
export function writeTable(file, table) {
  const rows = Object.entries(table).sort(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(file, `${JSON.stringify(Object.fromEntries(rows), null, 2)}\n`);
}
