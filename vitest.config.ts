import { defineConfig } from 'vitest/config';
import { MISSING } from './test/support/requirements.ts';
import { RunSummary } from './test/support/run-summary.ts';
import { SlowestFirst } from './test/support/slowest-first.ts';

/** They put something else in the place of a module, so they need modules of their own. */
const MOCKING = [
  'src/kv/lmdb/defragment.test.ts',
  'src/kv/lmdb/layers.test.ts',
  'src/cli/locks/command-group.test.ts',
  'src/stores/system-backup-directory.test.ts',
  'test/conformance/directory-store.test.ts',
  'test/scenarios/stored-table.test.ts',
];
/** The slower tests of several modules together, which would make `npm test` take twice as long. */
const INTEGRATION = [
  'test/{access,console,instances}/**/*.test.ts',
  'test/cli/{serve,status,console,auth,scale-down}.test.ts',
  'test/cli/{users,maintenance,client-certificate,backup-list}.test.ts',
  'test/etcd/{client-*,cost,memory-cost,member-id,history,watch}.test.ts',
  'test/conformance/{members-secure,log-store,backend}.test.ts',
  'test/{samples/opens,proof-runner}.test.ts',
  'test/scenarios/{identity,lineage}.test.ts',
  'src/node/{user-code,dev-cluster,calls/schedule-runs}.test.ts',
  'src/kv/{mvcc/store-model,mvcc/range-cache,lmdb/bounds}.test.ts',
  'src/kv/{long-commands,lmdb/damage,lmdb/structure,watch/model,mvcc/compaction}.test.ts',
  'src/{node/context,node/calls/schedules,entry/join/join-cluster}.test.ts',
  'src/{cli/locks/keep-alive,check/revisions/revision,frameworks/frameworks}.test.ts',
  'test/etcd/{lease,lock,bad-input,range-stream}.test.ts',
  'test/{codecs,testing,conformance/certificates,health/service}.test.ts',
  'test/scenarios/{backups,deploys,divergence,persistence}.test.ts',
];
const LONG = ['src/**/*.long.test.ts', 'test/**/*.long.test.ts'];
/** Their load would starve the processes of other tests, so they get the machine for themselves. */
const ALONE = ['test/**/*.alone.test.ts'];
/** Too long for CI; a part of `npm run proof` names each. */
const PROOF = ['test/**/*.proof.test.ts'];

export default defineConfig({
  test: {
    // Two cores: the process tests own their ports and processes, so files run two at a time.
    maxWorkers: 2,
    // Tests with clusters of their own mostly wait, but all of them at once would starve each other.
    maxConcurrency: 3,
    testTimeout: 20_000,
    hookTimeout: 60_000,
    // The default of one second would be a bound on real time.
    expect: { poll: { timeout: 15_000 } },
    // Files share what they import: to load it anew for each of them takes longer than most tests.
    isolate: false,
    restoreMocks: true,
    sequence: { sequencer: SlowestFirst },
    setupFiles: ['test/support/file-times.ts'],
    reporters: [
      'default',
      ...(process.env.GITHUB_ACTIONS ? ['github-actions'] : []),
      new RunSummary(),
    ],
    onConsoleLog: text => !text.startsWith(MISSING),
    // `npm test` runs the first two, `npm run check` the next three: CONTRIBUTING.md.
    projects: [
      {
        extends: true,
        test: {
          name: 'test',
          include: ['src/**/*.test.ts', 'test/**/*.test.ts'],
          exclude: [...MOCKING, ...INTEGRATION, ...LONG, ...ALONE, ...PROOF],
        },
      },
      { extends: true, test: { name: 'mocking', include: MOCKING, isolate: true } },
      {
        extends: true,
        test: { name: 'integration', include: INTEGRATION, exclude: [...LONG, ...ALONE, ...PROOF] },
      },
      { extends: true, test: { name: 'long', include: LONG } },
      { extends: true, test: { name: 'alone', include: ALONE, maxWorkers: 1 } },
      { extends: true, test: { name: 'proof', include: PROOF } },
    ],
  },
});
