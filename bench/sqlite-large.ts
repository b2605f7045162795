// Three nodes with a large SQLite database: their memory and pauses, a restart, and the replacement of a follower under load.
// It needs room for about six times the database.
//
//   npm run bench -- sqlite-large [--gigabytes 2]

import { rmSync, statSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { pause, until } from '../test/support/process-wait.ts';
import { requireLinux } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { Testbed } from './peers/testbed.ts';
import { positive } from './versus/table.ts';

const CALLERS = 16;
const WAIT_MS = 900_000;

const { values } = parseArgs({ options: { gigabytes: { type: 'string', default: '2' } } });
requireLinux();
const bytes = 1e9 * positive('gigabytes', values.gigabytes);
console.log(`Node ${process.version}, ${cpus().length} cores, load ${loadavg()[0]}\n`);
console.log(
  '| step | seconds | peak memory of a node, MB | longest pause, ms | elections | transfers a second |',
);
console.log('|---|--:|--:|--:|--:|--:|');

await using testbed = new Testbed();
const nodes = new SqliteNodes(testbed);
const leaderId = await nodes.startAll();
const leader = nodes.workers.get(leaderId)!;
const follower = (leaderId % 3) + 1;
let { term } = await usage();

await step('write the database', () => leader.call('fill', bytes));
await step(`${CALLERS} callers`, () => underLoad(() => pause(15_000)));
await nodes.workers.get(follower)!.call('close');
await nodes.workers.get(follower)!.stop('SIGINT');
await step('restart a follower, up to its first read', startFollower);
await underLoad(() => pause(2000));
await nodes.workers.get(follower)!.stop('SIGKILL');
await step('the same after kill -9', startFollower);
await nodes.workers.get(follower)!.stop('SIGKILL');
rmSync(nodes.directoryOf(follower), { recursive: true });
await step(`replace a follower, with ${CALLERS} callers`, () => underLoad(startFollower));
const { size } = statSync(join(nodes.directoryOf(follower), 'db/state.sqlite'));
console.log(`\nThe new follower's database has ${(size / 1e9).toFixed(2)} GB.`);

async function startFollower(): Promise<void> {
  const worker = await nodes.start(follower);
  await until('the follower votes and reads', () => worker.call('lastTransfer'), WAIT_MS);
}

async function underLoad(work: () => Promise<void>): Promise<number> {
  await leader.call('beginLoad', CALLERS);
  await work();
  return leader.call<number>('endLoad');
}

/** The highest of each figure among the nodes. Memory is the anonymous part of the resident set. */
async function usage(): Promise<Record<'anonymousMb' | 'pauseMs' | 'term', number>> {
  const all = await Promise.all(
    [...nodes.workers.values()].map(worker => worker.call<Record<string, number>>('usage')),
  );
  const max = (name: string) => Math.max(...all.map(one => one[name]!));
  return { anonymousMb: max('anonymousMb'), pauseMs: max('pauseMs'), term: max('term') };
}

async function step(title: string, work: () => Promise<unknown>): Promise<void> {
  const began = performance.now();
  const rate = await work();
  const seconds = ((performance.now() - began) / 1000).toFixed(1);
  const peaks = await usage();
  const figures = [peaks.anonymousMb, peaks.pauseMs, peaks.term - term, rate];
  const cells = figures.map(figure => (typeof figure === 'number' ? Math.round(figure) : ''));
  console.log(`| ${[title, seconds, ...cells].join(' | ')} |`);
  ({ term } = peaks);
}
