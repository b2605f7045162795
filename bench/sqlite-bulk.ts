// Large and slow statements on three nodes that all write: their memory, and the time for which the writes stop.
// It needs room for about ten times the database.
//
//   npm run bench -- sqlite-bulk [--batches 10000] [--gigabytes 1]

import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { sqlite } from '../src/library/sqlite/native.ts';
import { requireLinux } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { Testbed } from './peers/testbed.ts';
import { positive } from './versus/table.ts';

const SCHEMA = `CREATE TABLE visits (node); CREATE TABLE mails (id INTEGER PRIMARY KEY, folder, body);
  CREATE TABLE events (id INTEGER PRIMARY KEY, a, b, c, d, e, f, g, h, i)`;
const ADD_10_MB = `WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 5000)
  INSERT INTO mails (folder, body) SELECT i, zeroblob(1950) FROM n`;
const UPDATE_ALL = 'UPDATE mails SET folder = -folder';
/** It takes no processor time, so the nodes run it side by side, as on machines of their own. */
const BLOCK_4_S = 'INSERT INTO visits VALUES (block(4000))';

const { values } = parseArgs({
  options: {
    batches: { type: 'string', default: '10000' },
    gigabytes: { type: 'string', default: '1' },
  },
});
requireLinux();
const batches = positive('batches', values.batches);
const gigabytes = positive('gigabytes', values.gigabytes);
console.log(`Node ${process.version}, ${cpus().length} cores, load ${loadavg()[0]}\n`);
console.log(
  '| step | seconds | longest stop of writes, s | peak memory so far, MB |\n|---|--:|--:|--:|',
);

await using testbed = new Testbed();
const nodes = new SqliteNodes(testbed, 'bulk');
const first = nodes.workers.get(await nodes.startAll())!;
const workers = [...nodes.workers.values()];
await first.call('exec', SCHEMA);

for (const [id, worker] of nodes.workers)
  await step(`a statement of 4 s with a hold, on node ${id}`, () =>
    worker.call('runWithHold', BLOCK_4_S),
  );
await step('the same without a hold', () => first.call('exec', BLOCK_4_S));
await step(`${batches} different batch inserts`, async () => {
  for (let number = 0; number < batches; number++) await first.call('insertBatch', number);
});
await step(`write ${gigabytes} GB`, async () => {
  for (let i = 0; i < 100 * gigabytes; i++) await first.call('runWithHold', ADD_10_MB);
});
await step('update every row', () => first.call('runWithHold', UPDATE_ALL));
console.log(`\nThe update takes one plain SQLite ${(await plainSeconds()).toFixed(1)} s.`);

async function plainSeconds(): Promise<number> {
  for (const worker of workers) await worker.stop('SIGKILL');
  const db = new (sqlite().DatabaseSync)(join(testbed.directory, 'plain.db'));
  db.exec(`PRAGMA journal_mode = WAL; ${SCHEMA}`);
  for (let i = 0; i < 100 * gigabytes; i++) db.exec(ADD_10_MB);
  const began = performance.now();
  db.exec(UPDATE_ALL);
  const seconds = (performance.now() - began) / 1000;
  db.close();
  return seconds;
}

async function step(title: string, work: () => Promise<unknown>): Promise<void> {
  const highest = async (name: string) =>
    Math.max(...(await Promise.all(workers.map(worker => worker.call<number>(name)))));
  for (const worker of workers) await worker.call('beginWrites');
  const began = performance.now();
  await work();
  const times = [performance.now() - began, await highest('endWrites')].map(ms =>
    (ms / 1000).toFixed(1),
  );
  console.log(`| ${title} | ${times.join(' | ')} | ${Math.round(await highest('peakMb'))} |`);
}
