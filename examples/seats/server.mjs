// A booking service with its seats in replicated SQLite. Needs Node 24.16 or newer.
//
//   node server.mjs            one node; in a clone, after `npm test` or `npm run build`
//   curl -X PUT localhost:3000/seats/7A -H 'Idempotency-Key: order-1' -d Ada
//   curl localhost:3000/seats
//
// compose.yaml and statefulset.yaml run three. Repeat the first request at any of them: it gets the same answer.

import { createServer } from 'node:http';
import { backupDirectory, joinCluster } from 'kontiki';
import { createConsole } from 'kontiki/console';
import { database, sqliteDatabase } from 'kontiki/sqlite';

const {
  HOST = '127.0.0.1',
  PORT = 3000,
  ADMIN_PORT = 3001,
  DATA_DIR = 'data',
  BACKUP_DIR,
} = process.env;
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

const backups = BACKUP_DIR ? { store: backupDirectory(BACKUP_DIR), everyMs: 3_600_000 } : undefined;
const machine = sqliteDatabase();
const node = await joinCluster({ name: 'seats', machine, dataDir: DATA_DIR, backups });
// Only processes of this machine or pod reach the console. The check of the host keeps web pages out.
const authorize = ({ headers }) => headers.host === `127.0.0.1:${ADMIN_PORT}`;
createServer(createConsole(node, { authorize, admin: true })).listen(ADMIN_PORT, '127.0.0.1');
await node.ready;

const db = database(node);
await db.transaction(async tx => {
  const { user_version: applied } = await tx.get('PRAGMA user_version');
  for (const script of MIGRATIONS.slice(applied)) await tx.exec(script);
  if (applied < MIGRATIONS.length) await tx.exec(`PRAGMA user_version = ${MIGRATIONS.length}`);
});

createServer(async (request, response) => {
  const [status, body] = await answer(request).catch(error => [
    STATUS[error.code] ?? 503,
    { error: error.message },
  ]);
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(`${JSON.stringify(body)}\n`);
}).listen(PORT, HOST, () => console.log(`serves http://localhost:${PORT}/seats`));

// A node that fails, as on a full disk, ends its process with the reason.
await node.closed;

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
