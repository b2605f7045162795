// The groups of long tests that CI runs only when their inputs have changed, and the record of their last pass.
// A long test that is in no group always runs.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../lib.mjs';
import { BUILD, LIBRARY, MANUAL, REPLICA, SERVER, src } from './areas.mjs';
import { hashOfInputs } from './inputs.mjs';

/**
 * `tests` and `inputs` are the beginnings of paths. A test belongs to the first group that matches it. The inputs are the
 * subject of the tests, not all code that they execute: the proof runs every group, and finds the rest.
 * @type {Record<string, { tests: readonly string[], inputs: readonly string[] }>}
 */
export const GROUPS = {
  documents: {
    tests: ['test/docs/', 'test/examples.', 'test/instances/examples.', 'test/alerts/'],
    inputs: [...MANUAL, ...src('cli entry frameworks testing health etcd/metrics node/observed')],
  },
  packages: {
    tests: ['test/package.', 'test/client/package.', 'test/permission-model.'],
    inputs: [...BUILD, 'packages/', 'scripts/client-package.mjs', 'test/surface/now.txt'],
  },
  frameworks: {
    tests: ['test/instances/framework-versions.'],
    inputs: src('frameworks entry'),
  },
  charts: {
    tests: ['test/deploy/'],
    inputs: ['deploy/', '.github/', ...src('cli/serve etcd/config etcd/metrics node/observed')],
  },
  browsers: {
    tests: ['test/playground/', 'test/console/'],
    inputs: ['ui/', ...src('raft console health etcd/console'), 'src/frameworks/console'],
  },
  releases: {
    tests: ['test/released/', 'test/programs/', 'test/samples/', 'test/etcd/catch-up.'],
    inputs: [
      ...['test/samples/', 'test/programs/', 'test/surface/'],
      ...src('wire members storage stores instances kv/lmdb kv/commands'),
      ...src('node/backups etcd/backup etcd/startup'),
    ],
  },
  simulator: {
    tests: ['src/sim/', 'test/sim/', 'test/mutants/', 'test/cli/sim.'],
    inputs: ['test/mutants/', ...src('sim check cli/sim raft members replica instances/core')],
  },
  replicas: {
    tests: ['test/chaos/', 'test/combination/', 'test/scenarios/', 'test/lab/'],
    inputs: [...REPLICA, ...src('kv/lmdb etcd/startup etcd/corruption node/backups node/thread')],
  },
  server: {
    tests: ['test/etcd/', 'test/access/', 'test/cli/', 'test/client/'],
    inputs: [...SERVER, ...src('members transport tls')],
  },
  library: {
    tests: ['test/instances/', 'test/health/', 'test/sqlite/', 'src/node/'],
    inputs: LIBRARY,
  },
};

export const PASSED_FILE = join(root, '.ci', 'passed.json');
export const DURATIONS_FILE = join(root, '.ci', 'durations.json');

/**
 * @param {readonly string[]} longTests
 * @param {Record<string, unknown>} passed the hash of each group at its last pass
 * @returns {{ name: string, files: string[], hash: string | null, isDue: boolean }[]}
 */
export function groupsOf(longTests, passed, groups = GROUPS, directory = root) {
  const groupOf = file =>
    Object.keys(groups).find(name => groups[name].tests.some(path => file.startsWith(path)));
  return Object.entries(groups).map(([name, { inputs }]) => {
    const files = longTests.filter(file => groupOf(file) === name);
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
