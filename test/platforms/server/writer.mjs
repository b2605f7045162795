// Starts five writes a second, each with 15 seconds for its retries, and prints how each has ended as a line of JSON.
// The endpoints are in ENDPOINTS.

import { EtcdClient } from 'kontiki/client';

// A Service picks a member for each connection. With ten clients, a fault of any member nearly always hits one.
const options = { endpoints: process.env.ENDPOINTS.split(','), deadlineMs: 15_000 };
const clients = Array.from({ length: 10 }, () => new EtcdClient(options));
let next = 0;

process.on('SIGTERM', () => process.exit());
setInterval(async () => {
  const n = next++;
  const at = Date.now();
  const outcome = await clients[n % clients.length].put(`w/${n}`, `${n}`).then(
    ({ header }) => ({ revision: header.revision }),
    error => ({ error: error.message }),
  );
  console.log(JSON.stringify({ n, at, ms: Date.now() - at, ...outcome }));
}, 200);
