// One process of a booking service on replicated SQLite.
// start-three.mjs runs three, and so does the Helm chart with values.yaml. ../README.md has the steps.

import { createServer } from 'node:http';
import { serveRequests } from 'kontiki/app';
import { app, recordOccupancy } from './app.mjs';
import { migrateDatabase, node } from './db.mjs';

const { HOST = '127.0.0.1', PORT = 3000, ADMIN_PORT = 3001, CRON = '* * * * *' } = process.env;

// This adds overload control, the probes and the graceful shutdown. Only processes of this machine or pod reach the admin
// port. With KONTIKI_SQL_TOKEN, seed.mjs and `kontiki sql --write` can change the database through it.
await serveRequests(node, { adminPort: Number(ADMIN_PORT) });
await migrateDatabase();
node.schedule('occupancy', CRON, recordOccupancy);

createServer(app).listen(PORT, HOST, () =>
  console.log(`process ${process.pid} serves http://${HOST}:${PORT}/seats`),
);
