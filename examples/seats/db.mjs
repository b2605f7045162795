// This process's node, and Drizzle on it. The node takes its peers from the environment.

import { join } from 'node:path';
import { drizzle } from 'drizzle-orm/libsql';
import { migrate } from 'drizzle-orm/libsql/migrator';
import { backupDirectory, joinCluster } from 'kontiki';
import { runMigrations } from 'kontiki/app';
import { database, libsqlClient, sqliteDatabase } from 'kontiki/sqlite';

const { DATA_DIR = 'data', BACKUP_BUCKET, BACKUP_PREFIX, BACKUP_DIR } = process.env;

const store = BACKUP_BUCKET ? await bucketStore() : BACKUP_DIR && backupDirectory(BACKUP_DIR);
// Every write is stored within seconds, and a full backup once a day. A restore can go back a week.
const backups = store ? { store, continuous: true, cron: '0 3 * * *', keep: 8 } : undefined;
const machine = sqliteDatabase();

export const node = await joinCluster({
  name: 'seats',
  machine,
  dataDir: DATA_DIR,
  backups,
});
export const db = drizzle({ client: libsqlClient(node) });

/** Waits for the cluster. One process migrates, and the others then find nothing to do. */
export function migrateDatabase() {
  const migrationsFolder = join(import.meta.dirname, 'drizzle');
  return runMigrations(node, () => migrate(db, { migrationsFolder }));
}

/** A transaction whose retry with the same key, on any node, gets the first result. */
export function transactOnce(key, request, work) {
  const run = tx => work(drizzle({ client: libsqlClient(tx) }));
  return database(node).transaction(run, { key, request });
}

/** The client reads its credentials, region and endpoint from the usual AWS_* variables. */
async function bucketStore() {
  const { S3Client } = await import('@aws-sdk/client-s3');
  const { backupBucket } = await import('kontiki/s3');
  const client = new S3Client({ forcePathStyle: Boolean(process.env.AWS_ENDPOINT_URL) });
  return backupBucket({ client, bucket: BACKUP_BUCKET, prefix: BACKUP_PREFIX || 'seats' });
}
