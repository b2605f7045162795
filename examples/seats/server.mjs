// One process of a booking service on replicated SQLite. Needs Node 24.16 or newer.
// start-three.mjs, compose.yaml and statefulset.yaml each run three. ../README.md has the steps.

import { createServer } from 'node:http';
import { Server } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { createConsole } from 'kontiki/console';
import { libsqlHandler } from 'kontiki/sqlite';
import { app, recordOccupancy } from './app.mjs';
import { node, runMigrations } from './db.mjs';

const { HOST = '127.0.0.1', PORT = 3000, ADMIN_PORT = 3001 } = process.env;
const { CRON = '* * * * *', KONTIKI_SQL_TOKEN } = process.env;
const DRAIN_MS = 9000;

// Only processes of this machine or pod reach the console. The check of the host keeps web pages out.
const authorize = ({ headers }) => headers.host === `127.0.0.1:${ADMIN_PORT}`;
const admin = createConsole(node, { authorize, admin: true });
// With a token, seed.mjs and `kontiki sql --write` can change the database through the same port.
const sql = KONTIKI_SQL_TOKEN && libsqlHandler(node, { token: KONTIKI_SQL_TOKEN });
createServer((request, response) =>
  (sql && /^\/v[23]/.test(request.url) ? sql : admin)(request, response),
).listen(ADMIN_PORT, '127.0.0.1');

await runMigrations();
node.schedule('occupancy', CRON, recordOccupancy);

const server = createServer((request, response) => {
  if (!server.listening) response.setHeader('connection', 'close');
  app(request, response);
}).listen(PORT, HOST, () =>
  console.log(`process ${process.pid} serves http://${HOST}:${PORT}/seats`),
);

// The node must outlast the requests. Callers keep their connections alive, and closing one could cross a new request.
// So this only stops listening, unlike server.close(): each later request ends its connection, and idle ones time out.
process.once('SIGTERM', async () => {
  await Promise.race([
    new Promise(done => Server.prototype.close.call(server, done)),
    pause(DRAIN_MS),
  ]);
  await node.close();
  process.exit();
});

// A node that fails, as on a full disk, ends its process with the reason.
await node.closed;
