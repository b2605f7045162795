// A replica of a web application with an HTTP server that limits nothing. The body of each response is `ok` or an error code.

import { once } from 'node:events';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';

const ITEMS = 1000;
const SCHEMA = `CREATE TABLE items (id INTEGER PRIMARY KEY, stock INTEGER); CREATE TABLE events (item INTEGER);
  INSERT INTO items VALUES ${Array.from({ length: ITEMS }, (_, i) => `(${i}, 0)`)}`;
const statement = sql => () => ({ sql, args: [Math.floor(Math.random() * ITEMS)] });
const select = statement('SELECT * FROM items WHERE id = ?');
const update = statement('UPDATE items SET stock = stock - 1 WHERE id = ?');
const insert = statement('INSERT INTO events VALUES (?)');

const cell = new Int32Array(new SharedArrayBuffer(4));
/** Blocks the event loop without using a core, as if each replica had a machine of its own. */
const block = ms => ms > 0 && Atomics.wait(cell, 0, 0, ms);

function routesOf(client, { renderMs = 0, transactionMs = 0 }) {
  return {
    async '/page'() {
      for (let i = 0; i < 5; i++) await client.execute(select());
      block(renderMs);
    },
    '/batch': () => client.batch([select(), select(), select()], 'read'),
    '/insert': () => client.execute(insert()),
    async '/transaction'() {
      const tx = await client.transaction();
      try {
        for (const next of [select, update, insert]) await tx.execute(next());
        block(transactionMs);
        await tx.commit();
      } finally {
        tx.close();
      }
    },
  };
}

export async function open({ library, id, peers, directory, load, usesHttp2 }) {
  const { createNode, fileStorage, tcpTransport } = await import(library);
  const { libsqlClient, sqliteDatabase, withRequest } = await import(
    join(library, '../../sqlite/index.js')
  );
  const node = await createNode({
    id,
    peers,
    storage: fileStorage(directory),
    transport: tcpTransport(),
    machine: sqliteDatabase(),
  });
  const client = libsqlClient(node);
  const routes = routesOf(client, load);
  const options = {};
  const server = usesHttp2
    ? http2.createServer({ maxSessionMemory: 4000 })
    : http.createServer({ keepAliveTimeout: 0 });
  server.on('request', ({ url }, response) =>
    withRequest(node, routes[url], options).then(
      () => response.end('ok'),
      error => response.end(error.code ?? error.message),
    ),
  );
  await once(server.listen(0, '127.0.0.1', 65_535), 'listening');
  const delay = monitorEventLoopDelay();
  let leaderChanges = 0;
  return {
    ready: () => node.ready,
    isLeader: () => node.isLeader,
    port: () => server.address().port,
    setUp: () => client.executeMultiple(SCHEMA),
    /** Called after the capacity is measured, which no refusal may disturb. */
    watch({ timeoutMs }) {
      options.timeoutMs = timeoutMs;
      delay.enable();
      node.onLeaderChange(() => leaderChanges++);
    },
    usage: () => ({ leaderChanges, stallMs: delay.max / 1e6, bytes: process.memoryUsage.rss() }),
    events: async () => (await client.execute('SELECT count(*) AS n FROM events')).rows[0].n,
  };
}
