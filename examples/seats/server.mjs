// A booking service with its seats in replicated SQLite. Needs Node 24.16 or newer.
//
//   node server.mjs            one node; in a clone, after `npm test` or `npm run build`
//   curl -X PUT localhost:3000/seats/7A -H 'Idempotency-Key: order-1' -d Ada
//   curl localhost:3000/seats
//
// compose.yaml and statefulset.yaml run three. Repeat the first request at any of them: it gets the same answer.

import { createServer } from 'node:http';
import { Server } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { backupDirectory, joinCluster } from 'kontiki';
import { createConsole } from 'kontiki/console';
import { database, libsqlHandler, sqliteDatabase } from 'kontiki/sqlite';

const {
  HOST = '127.0.0.1',
  PORT = 3000,
  ADMIN_PORT = 3001,
  DATA_DIR = 'data',
  BACKUP_BUCKET,
  BACKUP_DIR,
  KONTIKI_SQL_TOKEN,
} = process.env;
const DRAIN_MS = 9000;
const OWNER_BYTES_MAX = 200;
/** Any other error may pass, so the caller should repeat the request with its key. */
const STATUS = { TAKEN: 409, KEY_REUSED: 422, INVALID_OPTION: 400 };

/** Only add to this list. The previous release keeps running during a rollout, so it must work on the new schema. */
const MIGRATIONS = [
  `CREATE TABLE seats (
    id TEXT PRIMARY KEY,
    owner TEXT NOT NULL,
    booked TEXT NOT NULL DEFAULT CURRENT_TIMESTAMP
  )`,
];

const store = BACKUP_BUCKET ? await bucketStore() : BACKUP_DIR && backupDirectory(BACKUP_DIR);
// Every write is stored within seconds, and a full backup once a day. A restore can go back a week.
const backups = store ? { store, continuous: true, cron: '0 3 * * *', keep: 8 } : undefined;
const machine = sqliteDatabase();
const node = await joinCluster({ name: 'seats', machine, dataDir: DATA_DIR, backups });
// Only processes of this machine or pod reach the console. The check of the host keeps web pages out.
const authorize = ({ headers }) => headers.host === `127.0.0.1:${ADMIN_PORT}`;
const admin = createConsole(node, { authorize, admin: true });
// With a token, seed.mjs and `kontiki sql --write` can change the database through the same port.
const sql = KONTIKI_SQL_TOKEN && libsqlHandler(node, { token: KONTIKI_SQL_TOKEN });
createServer((request, response) =>
  (sql && request.url.startsWith('/v2') ? sql : admin)(request, response),
).listen(ADMIN_PORT, '127.0.0.1');
await node.ready;

const db = database(node);
await db.transaction(async tx => {
  const { user_version: applied } = await tx.get('PRAGMA user_version');
  for (const script of MIGRATIONS.slice(applied)) await tx.exec(script);
  if (applied < MIGRATIONS.length) await tx.exec(`PRAGMA user_version = ${MIGRATIONS.length}`);
});

let isStopping = false;
const server = createServer(async (request, response) => {
  const [status, body] = await answer(request).catch(error => [
    STATUS[error.code] ?? 503,
    { error: error.message },
  ]);
  if (isStopping) response.setHeader('connection', 'close');
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}).listen(PORT, HOST, () => console.log(`serves http://localhost:${PORT}/seats`));

// The node must outlast the requests. Callers keep their connections alive, and closing one could cross a new request.
// So this only stops listening, unlike server.close(): each answer ends its connection, and idle ones time out.
process.once('SIGTERM', async () => {
  isStopping = true;
  await Promise.race([
    new Promise(done => Server.prototype.close.call(server, done)),
    pause(DRAIN_MS),
  ]);
  await node.close();
  process.exit();
});

// A node that fails, as on a full disk, ends its process with the reason.
await node.closed;

/** The client reads its credentials, region and endpoint from the usual AWS_* variables. */
async function bucketStore() {
  const { S3Client } = await import('@aws-sdk/client-s3');
  const { backupBucket } = await import('kontiki/s3');
  const client = new S3Client({ forcePathStyle: Boolean(process.env.AWS_ENDPOINT_URL) });
  return backupBucket({ client, bucket: BACKUP_BUCKET, prefix: 'seats' });
}

async function answer(request) {
  const { method, url, headers } = request;
  const [, seat] = /^\/seats\/(\w{1,10})$/.exec(url) ?? [];
  const once = (request, work) =>
    db.transaction(work, { key: headers['idempotency-key'], request });
  if (url === '/ready') return [node.health().isReady ? 200 : 503, {}];
  if (method === 'GET' && url === '/seats')
    return [200, await db.all('SELECT * FROM seats ORDER BY id')];
  if (method === 'DELETE' && seat)
    return [200, await once({ cancel: seat }, tx => cancel(tx, seat))];
  if (method !== 'PUT' || !seat)
    return [404, { error: 'use GET /seats, or PUT or DELETE /seats/7A' }];
  const bytes = Number(headers['content-length']);
  if (!(bytes > 0 && bytes <= OWNER_BYTES_MAX))
    return [400, { error: `send the owner's name, in at most ${OWNER_BYTES_MAX} bytes` }];
  const owner = Buffer.concat(await request.toArray()).toString();
  return [200, await once({ book: seat, owner }, tx => book(tx, seat, owner))];
}

async function book(tx, seat, owner) {
  if (await tx.get('SELECT 1 FROM seats WHERE id = ?', seat))
    throw Object.assign(new Error('taken'), { code: 'TAKEN' });
  return tx.get('INSERT INTO seats (id, owner) VALUES (?, ?) RETURNING *', seat, owner);
}

async function cancel(tx, seat) {
  const { changes } = await tx.run('DELETE FROM seats WHERE id = ?', seat);
  return { wasBooked: changes === 1 };
}
