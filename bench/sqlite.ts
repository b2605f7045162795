// Transfers between accounts in replicated SQLite, beside PostgreSQL with two standbys and quorum commit, and beside one
// SQLite with synchronous=FULL, in paired rounds. The callers are in the leader's process. Then the same transaction of
// Drizzle on sqliteDatabase() and on that PostgreSQL, with the callers in one process and in three.
//
//   npm run bench -- sqlite [--rounds 5] [--seconds 5] [--warm-up 12] [--only commands|drizzle]

import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { requirePostgres, startPostgres } from './peers/servers.ts';
import { requireLinux, requirePackage } from './peers/set-up.ts';
import { DRIZZLE_ROWS } from './peers/sqlite/drizzle-rows.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { quorumOf } from './peers/sqlite/postgres-quorum.ts';
import { Testbed } from './peers/testbed.ts';
import type { Worker } from './peers/worker.ts';
import { type Figures, pairedRounds, positive, tableOf } from './versus/table.ts';

/** The title, the call, and the callers. */
const COMMAND_ROWS = [
  ['1 caller', 'transfers', 1],
  ['64 callers', 'transfers', 64],
  ['nine reads to one write, 64 callers', 'mixed', 64],
] as const;
const CALLERS_MAX = 64;

type Times = Record<'count' | 'rate' | 'median' | 'p99', number>;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '5' },
    'warm-up': { type: 'string', default: '12' },
    only: { type: 'string' },
  },
});
requireLinux();
const seconds = positive('seconds', values.seconds);
const warmUpSeconds = positive('warm-up', values['warm-up']);
console.log(`${requirePostgres()}, ${requirePackage('pg')}`);
const rounds = positive('rounds', values.rounds);
if (values.only !== 'drizzle') {
  const [ofPostgres, ofSingle] = await pairedRounds(rounds, [
    () => measure(kontiki),
    () => measure(postgres),
    () => measure(single),
  ]);
  console.log(`\n${tableOf('PostgreSQL', ofPostgres!)}\n\n${tableOf('one SQLite', ofSingle!)}`);
}
if (values.only !== 'commands') {
  console.log(requirePackage('drizzle-orm'));
  const [ofPostgres] = await pairedRounds(rounds, [
    () => measureDrizzle(drizzleOnKontiki),
    () => measureDrizzle(drizzleOnPostgres),
  ]);
  console.log(`\n${tableOf('PostgreSQL', ofPostgres!)}`);
}

/** The leader comes first. */
async function drizzleOnKontiki(testbed: Testbed): Promise<Worker[]> {
  const nodes = new SqliteNodes(testbed, 'drizzle-kontiki');
  const leader = nodes.workers.get(await nodes.startAll())!;
  await leader.call('setUp');
  return [...new Set([leader, ...nodes.workers.values()])];
}

async function drizzleOnPostgres(testbed: Testbed): Promise<Worker[]> {
  const connection = await startPostgres(testbed);
  await (await quorumOf(testbed, connection, 1)).call('setUp');
  // The server's default allows 100 connections.
  const start = (max: number) =>
    testbed.startWorker('./sqlite/drizzle-postgres.mjs', { connection, max });
  return Promise.all([32, 21, 21].map(start));
}

async function measureDrizzle(start: (testbed: Testbed) => Promise<Worker[]>): Promise<Figures> {
  await using testbed = new Testbed();
  const workers = await start(testbed);
  const run = (call: string, callers: readonly number[], seconds: number) =>
    Promise.all(callers.map((callers, i) => workers[i]!.call<Times>(call, { callers, seconds })));
  await run('transfers', [16, 16, 16], Math.min(seconds, 3));
  const figures: Figures = {};
  for (const [title, call, callers] of DRIZZLE_ROWS) {
    const before = testbed.cpuSeconds();
    const times = await run(call, callers, seconds);
    const total = (field: 'count' | 'rate') => times.reduce((sum, one) => sum + one[field], 0);
    const cpuUs = (1e6 * (testbed.cpuSeconds() - before)) / total('count');
    figures[`${title}: calls a second`] = { value: total('rate'), cpuUs };
  }
  return figures;
}

async function kontiki(testbed: Testbed): Promise<Worker> {
  const nodes = new SqliteNodes(testbed);
  return nodes.workers.get(await nodes.startAll())!;
}

async function postgres(testbed: Testbed): Promise<Worker> {
  const worker = await quorumOf(testbed, await startPostgres(testbed), CALLERS_MAX);
  await worker.call('setUp');
  return worker;
}

function single(testbed: Testbed): Promise<Worker> {
  return testbed.startWorker('./sqlite/single.mjs', { file: join(testbed.directory, 'db') });
}

async function measure(start: (testbed: Testbed) => Promise<Worker>): Promise<Figures> {
  await using testbed = new Testbed();
  const worker = await start(testbed);
  for (const [, call, callers] of COMMAND_ROWS.toReversed())
    await worker.call(call, { callers, seconds: warmUpSeconds / COMMAND_ROWS.length });
  const figures: Figures = {};
  for (const [title, call, callers] of COMMAND_ROWS) {
    const before = testbed.cpuSeconds();
    const times = await worker.call<Times>(call, { callers, seconds });
    const cpuUs = (1e6 * (testbed.cpuSeconds() - before)) / times.count;
    figures[`${title}: calls a second`] = { value: times.rate, cpuUs };
    figures[`${title}: 99th percentile, ms`] = { value: times.p99, isLessBetter: true };
  }
  return figures;
}
