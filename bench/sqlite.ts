// Transfers between accounts in replicated SQLite, beside PostgreSQL with two standbys and quorum commit, and beside one
// SQLite with synchronous=FULL, in paired rounds. The callers are in the leader's process.
//
//   npm run bench -- sqlite [--rounds 5] [--seconds 5]

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { until } from '../test/support/process-wait.ts';
import { requirePostgres, startPostgres, startStandby } from './peers/servers.ts';
import { requireLinux, requireNode, requirePackage } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

const CALLERS = [1, 64];

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '5' }, seconds: { type: 'string', default: '5' } },
});
requireLinux();
requireNode('24.16', 'kontiki/sqlite');
const seconds = positive('seconds', values.seconds);
console.log(`${requirePostgres()}, ${requirePackage('pg')}`);
const [ofPostgres, ofSingle] = await pairedRounds(positive('rounds', values.rounds), [
  () => measure(kontiki),
  () => measure(postgres),
  () => measure(single),
]);
console.log(`\n${tableOf('PostgreSQL', ofPostgres!)}\n\n${tableOf('one SQLite', ofSingle!)}`);

async function kontiki(testbed: Testbed): Promise<Worker> {
  const nodes = new SqliteNodes(testbed);
  return nodes.workers.get(await nodes.startAll())!;
}

async function postgres(testbed: Testbed): Promise<Worker> {
  const connection = await startPostgres(testbed);
  for (const name of ['a', 'b']) await startStandby(testbed, connection, name);
  const options = { connection, callers: Math.max(...CALLERS) };
  const worker = await testbed.startWorker('./sqlite/postgres.mjs', options);
  await until('both standbys stream', async () => (await worker.call('standbys')) === 2);
  await worker.call('setUp');
  return worker;
}

function single(testbed: Testbed): Promise<Worker> {
  return testbed.startWorker('./sqlite/single.mjs', { file: join(testbed.directory, 'db') });
}

async function measure(start: (testbed: Testbed) => Promise<Worker>): Promise<Figures> {
  await using testbed = new Testbed();
  const worker = await start(testbed);
  await worker.call('transfers', { callers: 16, seconds: Math.min(seconds, 3) });
  const figures: Figures = {};
  for (const callers of CALLERS) {
    const before = testbed.cpuSeconds();
    type Times = Record<'count' | 'rate' | 'median' | 'p99', number>;
    const times = await worker.call<Times>('transfers', { callers, seconds });
    const cpuUs = (1e6 * (testbed.cpuSeconds() - before)) / times.count;
    const title = callers === 1 ? '1 caller' : `${callers} callers`;
    figures[`${title}: transfers a second`] = { value: times.rate, cpuUs };
    figures[`${title}: 99th percentile, ms`] = { value: times.p99, isLessBetter: true };
  }
  return figures;
}
