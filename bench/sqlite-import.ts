// Three nodes start from a SQLite file, and then from its dump. Prints the time until each has the state, and the peak of memory.
//
//   npm run bench -- sqlite-import [--gigabytes 2] [--only file|dump]

import { randomBytes } from 'node:crypto';
import { closeSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { sqlite } from '../src/library/sqlite/native.ts';
import { until } from '../test/support/process-wait.ts';
import { requireLinux, requirePackage } from './peers/set-up.ts';
import { SqliteNodes } from './peers/sqlite/nodes.ts';
import { Testbed } from './peers/testbed.ts';
import { positive } from './versus/table.ts';

const ROW_BYTES = 1900;
const TABLE = 'CREATE TABLE files (name TEXT, data TEXT);';
const INDEX = 'CREATE INDEX names ON files (name);';
const WAIT_MS = 3_600_000;

const { values } = parseArgs({
  options: { gigabytes: { type: 'string', default: '2' }, only: { type: 'string' } },
});
requireLinux();
requirePackage('drizzle-orm');
// Two rows fill a page.
const rows = Math.ceil((positive('gigabytes', values.gigabytes) * 1e9) / 2048);
const text = randomBytes(ROW_BYTES / 2).toString('hex');

console.log('| source | seconds | peak memory of a node, MB |\n|---|--:|--:|');
for (const [kind, write] of Object.entries({ file: writeDatabase, dump: writeDump })) {
  if ((values.only ?? kind) !== kind) continue;
  await using testbed = new Testbed();
  const importFrom = join(testbed.directory, kind);
  write(importFrom);
  const began = performance.now();
  const nodes = new SqliteNodes(testbed, 'drizzle-kontiki', { importFrom });
  await nodes.startAll(WAIT_MS);
  const workers = [...nodes.workers.values()];
  for (const worker of workers)
    await until(
      'a node has all rows',
      async () => (await worker.call<{ count: number } | null>('files'))?.count === rows,
      WAIT_MS,
    );
  const peaks = await Promise.all(workers.map(worker => worker.call<number>('peakMb')));
  console.log(
    `| ${kind} | ${Math.round((performance.now() - began) / 1000)} | ${Math.round(Math.max(...peaks))} |`,
  );
}

function writeDatabase(path: string): void {
  const db = new (sqlite().DatabaseSync)(path);
  db.exec(`PRAGMA journal_mode = OFF; ${TABLE} ${INDEX}
    WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${rows}) INSERT INTO files SELECT i, '${text}' FROM n`);
  db.close();
}

function writeDump(path: string): void {
  const file = openSync(path, 'w');
  writeSync(file, `BEGIN TRANSACTION;\n${TABLE}\n`);
  for (let i = 1; i <= rows; i++) writeSync(file, `INSERT INTO files VALUES('${i}','${text}');\n`);
  writeSync(file, `${INDEX}\nCOMMIT;\n`);
  closeSync(file);
}
