// A booking service in three processes, with its seats in replicated SQLite. Needs Node 24.16 or newer.
//
//   node server.mjs            starts all three; in a clone, after `npm test` or `npm run build`
//   curl -X PUT localhost:8001/seats/7A -H 'Idempotency-Key: order-1' -d Ada
//   curl localhost:8002/seats
//
// Repeat the first request at any process: it gets the same answer. Kill one process: the other two go on.
// `node server.mjs 2` starts a single one again.

import { fork } from 'node:child_process';
import { createServer } from 'node:http';
import { createNode, fileStorage, tcpTransport } from 'kontiki';
import { sqliteMachine } from 'kontiki/sqlite';

const {
  FOLDER = 'data',
  PORTS = '8001,8002,8003',
  PEERS = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003',
} = process.env;
const OWNER_BYTES_MAX = 200;
/** Any other error may pass, so the caller should repeat the request with its key. */
const STATUS = { REFUSED: 409, KEY_REUSED: 422, INVALID_OPTION: 400 };

const machine = sqliteMachine({
  migrations: [
    `CREATE TABLE seats (
      id TEXT PRIMARY KEY,
      owner TEXT NOT NULL,
      booked TEXT NOT NULL DEFAULT CURRENT_TIMESTAMP
    )`,
  ],
  commands: {
    book(db, { seat, owner }) {
      if (db.prepare('SELECT 1 FROM seats WHERE id = ?').get(seat)) throw new Error('taken');
      return db.prepare('INSERT INTO seats (id, owner) VALUES (?, ?) RETURNING *').get(seat, owner);
    },
    cancel(db, { seat }) {
      return { wasBooked: db.prepare('DELETE FROM seats WHERE id = ?').run(seat).changes === 1 };
    },
  },
});

if (process.argv[2] === undefined) {
  const children = ['1', '2', '3'].map(id => fork(import.meta.filename, [id]));
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.once(signal, () => children.map(child => child.kill()));
} else await serve(Number(process.argv[2]));

async function serve(id) {
  const node = await createNode({
    id,
    peers: Object.fromEntries(PEERS.split(',').map((address, i) => [i + 1, address])),
    storage: fileStorage(`${FOLDER}/${id}`),
    transport: tcpTransport(),
    machine,
  });
  const server = createServer(async (request, response) => {
    const [status, body] = await answer(node, request).catch(error => [
      STATUS[error.code] ?? 503,
      { error: error.message },
    ]);
    response.writeHead(status, { 'content-type': 'application/json' });
    response.end(`${JSON.stringify(body)}\n`);
  });
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => node.close());
  // A node that fails, as on a full disk, ends its process with the reason.
  node.closed.then(() => process.exit(0));
  await node.ready.catch(() => node.closed);
  const port = PORTS.split(',')[id - 1];
  server.listen(port, '127.0.0.1', () =>
    console.log(`process ${process.pid} serves http://localhost:${port}/seats`),
  );
}

async function answer(node, request) {
  const { method, url, headers } = request;
  const [, seat] = /^\/seats\/(\w{1,10})$/.exec(url) ?? [];
  const options = { key: headers['idempotency-key'] };
  if (method === 'GET' && url === '/seats')
    return [200, await node.read(({ db }) => db.prepare('SELECT * FROM seats ORDER BY id').all())];
  if (method === 'DELETE' && seat)
    return [200, await node.propose({ type: 'cancel', seat }, options)];
  if (method !== 'PUT' || !seat)
    return [404, { error: 'use GET /seats, or PUT or DELETE /seats/7A' }];
  const bytes = Number(headers['content-length']);
  if (!(bytes > 0 && bytes <= OWNER_BYTES_MAX))
    return [400, { error: `send the owner's name, in at most ${OWNER_BYTES_MAX} bytes` }];
  const owner = Buffer.concat(await request.toArray()).toString();
  return [200, await node.propose({ type: 'book', seat, owner }, options)];
}
