// Starts five writes a second, each with 15 seconds for its retries, and prints how each has ended as a line of JSON.
// The endpoints are in ENDPOINTS.

import { EtcdClient } from 'kontiki/client';

const client = new EtcdClient({ endpoints: process.env.ENDPOINTS.split(','), deadlineMs: 15_000 });
let next = 0;

process.on('SIGTERM', () => process.exit());
setInterval(async () => {
  const [n, at] = [next++, Date.now()];
  const outcome = await client.put(`w/${n}`, `${n}`).then(
    ({ header }) => ({ revision: header.revision }),
    error => ({ error: error.message }),
  );
  console.log(JSON.stringify({ n, at, ms: Date.now() - at, ...outcome }));
}, 200);
