// Stores one-off jobs through joinCluster() with PostgreSQL, beside pg-boss's send(), in paired rounds.
// Each side gets a fresh server with the same settings, and answers a call after PostgreSQL's fsync.
//
//   npm run bench -- stored-jobs [--rounds 5] [--replicas 1]

import { parseArgs } from 'node:util';
import { startJoined, THIS_BUILD, workerWith } from './peers/clusters.ts';
import { requirePostgres, startPostgres } from './peers/servers.ts';
import { requireLinux, requirePackage } from './peers/set-up.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

const WARM_UP = { callers: 16, jobs: 3000 };
const ROWS = [
  { callers: 1, jobs: 2000 },
  { callers: 64, jobs: 20_000 },
];

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    replicas: { type: 'string', default: '1' },
  },
});
requireLinux();
const count = positive('rounds', values.rounds);
const replicas = Math.ceil(positive('replicas', values.replicas));
console.log(`${requirePostgres()}, ${requirePackage('pg-boss')}; replicas of Kontiki: ${replicas}`);
const [rounds] = await pairedRounds(count, [() => measure(kontiki), () => measure(pgBoss)]);
console.log(`\n${tableOf('pg-boss', rounds!)}`);

/** The callers are in the leader's process. */
async function kontiki(testbed: Testbed): Promise<Worker> {
  const workers = await startJoined(testbed, THIS_BUILD, replicas);
  await Promise.all(workers.map(worker => worker.call('startWork')));
  return workerWith('leader', workers);
}

async function pgBoss(testbed: Testbed): Promise<Worker> {
  return testbed.startWorker('./jobs/pg-boss.mjs', { connection: await startPostgres(testbed) });
}

async function measure(start: (testbed: Testbed) => Promise<Worker>): Promise<Figures> {
  await using testbed = new Testbed();
  const worker = await start(testbed);
  await worker.call('storeJobs', WARM_UP);
  const figures: Figures = {};
  for (const row of ROWS) {
    const before = testbed.cpuSeconds();
    const times = await worker.call<Record<'rate' | 'median' | 'p99', number>>('storeJobs', row);
    const cpuUs = (1e6 * (testbed.cpuSeconds() - before)) / row.jobs;
    const title = row.callers === 1 ? '1 caller' : `${row.callers} callers`;
    figures[`${title}: jobs a second`] = { value: times.rate, cpuUs };
    figures[`${title}: median latency, ms`] = { value: times.median, isLessBetter: true };
    figures[`${title}: 99th percentile, ms`] = { value: times.p99, isLessBetter: true };
  }
  return figures;
}
