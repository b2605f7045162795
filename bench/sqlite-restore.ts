// Restores one node from a day of continuous backup on a real MinIO, and counts the downloads of segments.
//
//   npm run bench -- sqlite-restore [--segments 28800]

import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { systemClock } from '../src/core/base/system-clock.ts';
import { markOf } from '../src/core/engine/raft/extensions/marks.ts';
import type { Entry } from '../src/core/engine/raft/types.ts';
import { type BackupStore, backupDirectory, joinCluster } from '../src/library/entry/index.ts';
import { markName } from '../src/library/node/backups/log/chain.ts';
import { logUser, type StoredLog } from '../src/library/node/backups/log/stored-log.ts';
import { database, sqliteDatabase } from '../src/library/sqlite/index.ts';
import { sqliteReplay } from '../src/library/sqlite/machine/sqlite-database.ts';
import { backupBucket } from '../src/library/stores/s3.ts';
import { startMinio } from '../test/support/minio.ts';
import { removeDirectory, temporaryDirectory } from '../test/support/process-ports.ts';
import { until } from '../test/support/process-wait.ts';
import { positive } from './versus/table.ts';

const UPLOADS_AT_ONCE = 16;

const { values } = parseArgs({ options: { segments: { type: 'string', default: '28800' } } });
const root = temporaryDirectory();
try {
  await measure(positive('segments', values.segments));
} finally {
  removeDirectory(root);
}

function start(name: string, store: BackupStore, info: (text: string) => void = () => {}) {
  return joinCluster({
    name: 'shop',
    machine: sqliteDatabase(),
    oneMachine: true,
    dataDir: join(root, name),
    backups: { store, everyMs: 86_400_000, continuous: true },
    logger: { info, error: console.error },
  });
}

function withLog<T>(store: BackupStore, use: (log: StoredLog) => Promise<T>): Promise<T> {
  return logUser(systemClock, { store }, new AbortController().signal)(use);
}

/** Commits one transaction after the other, so that each has an entry of its own. */
async function write(store: BackupStore, count: number): Promise<void> {
  let isBackedUp = false;
  await using node = await start('first', store, text => {
    isBackedUp ||= text.startsWith('saved a backup');
  });
  await until('the first backup is saved', () => isBackedUp, 60_000);
  const db = database(node);
  await db.exec('CREATE TABLE orders (id INTEGER PRIMARY KEY, cents)');
  for (let i = 0; i < count; i++) await db.run('INSERT INTO orders VALUES (NULL, ?)', i);
}

/** Stores each entry as a segment, as a day with a write every three seconds does. Resolves to their number. */
async function spread(from: StoredLog, to: StoredLog): Promise<number> {
  const [backup] = await from.backups();
  const { chain, mark: first } = backup!.log!;
  const entries: Entry[] = [];
  for await (const one of from.read(chain, (await from.pathAfter(backup!)).segments))
    for (const entry of one.entries) if (entry.index > backup!.position) entries.push(entry);
  let last = { index: backup!.position, mark: first };
  const segments = entries.map(entry => {
    const after = last;
    const begun = markOf(entry);
    last = { index: entry.index, mark: begun === null ? after.mark : markName(begun) };
    return { entry, segment: { after, last, time: Date.now() } };
  });
  const content = { engine: sqliteReplay().engine, storedAt: Date.now() };
  const queue = segments.values();
  const upload = async () => {
    for (const { entry, segment } of queue)
      await to.write(chain, segment, { ...content, entries: [entry] });
  };
  await Promise.all(Array.from({ length: UPLOADS_AT_ONCE }, upload));
  return segments.length;
}

async function measure(count: number): Promise<void> {
  const folder = join(root, 'backups');
  mkdirSync(folder);
  const directory = backupDirectory(folder);
  console.error(`writing ${count} transactions`);
  await write(directory, count);
  await using minio = await startMinio();
  const client = new S3Client(minio.config);
  const bucket = await minio.newBucket();
  const store = backupBucket({ client, bucket });
  console.error('uploading them');
  const { id } = (await withLog(directory, log => log.backups()))[0]!;
  await client.send(
    new PutObjectCommand({ Bucket: bucket, Key: id, Body: readFileSync(join(folder, id)) }),
  );
  const segments = await withLog(directory, from => withLog(store, to => spread(from, to)));
  let downloads = 0;
  client.middlewareStack.add((next, { commandName }) => args => {
    const { Key = '' } = args.input as { Key?: string };
    if (commandName === 'GetObjectCommand' && Key.endsWith('.klog')) downloads += 1;
    return next(args);
  });
  console.error('restoring');
  const began = performance.now();
  const node = await start('restored', store);
  await node.ready;
  const seconds = (performance.now() - began) / 1000;
  const row = [segments, downloads, (downloads / segments).toFixed(3), Math.round(seconds)];
  const [rows] = (await database(node).values('SELECT count(*) FROM orders')).flat();
  await node.close();
  client.destroy();
  if (rows !== count) throw new Error(`${rows} of ${count} rows came back`);
  console.log('| segments | downloads | for each | restore, s |\n|--:|--:|--:|--:|');
  console.log(`| ${row.join(' | ')} |`);
}
