// One replica of a web application. Its requests arrive at random times, and make their database calls one after another.

import { setTimeout as pause } from 'node:timers/promises';
import { eq, sql } from 'drizzle-orm';
import { transfersFor } from './bank.mjs';

const ITEMS = 1000;
/** A quick call of another service. */
const AWAIT_MS = 2;
const SCHEMA = `CREATE TABLE items (id INTEGER PRIMARY KEY, stock INTEGER); CREATE TABLE events (item INTEGER);
  INSERT INTO items VALUES ${Array.from({ length: ITEMS }, (_, i) => `(${i + 1}, 0)`)}`;
const anyItem = () => 1 + Math.floor(Math.random() * ITEMS);

const PLAIN = {
  read: (db, id) => db.all('SELECT * FROM items WHERE id = ?', id),
  update: (db, id) => db.all('UPDATE items SET stock = stock - 1 WHERE id = ?', id),
  insert: (db, id) => db.all('INSERT INTO events VALUES (?)', id),
};

function drizzleStatements(table, { integer }) {
  const items = table('items', { id: integer(), stock: integer() });
  const events = table('events', { item: integer() });
  return {
    read: (db, id) => db.select().from(items).where(eq(items.id, id)),
    update: (db, id) => db.update(items).set({ stock: sql`stock - 1` }).where(eq(items.id, id)),
    insert: (db, item) => db.insert(events).values({ item }),
  };
}

function requestsOf(db, { read, update, insert }) {
  const transactionOf = steps =>
    db.transaction(async tx => {
      const id = anyItem();
      for (const step of steps) await step(tx, id);
    });
  return {
    async page() {
      for (let i = 0; i < 10; i++) await read(db, anyItem());
    },
    read: async () => read(db, anyItem()),
    insert: async () => insert(db, anyItem()),
    transaction: () => transactionOf([read, update, insert, read]),
    waitingTransaction: () => transactionOf([read, update, () => pause(AWAIT_MS), insert, read]),
  };
}

/** `plain` has exec(), all() and transaction(). `inScope` runs a request in a request scope, if the system has those. */
export function webCalls({ plain, drizzle, table, columns, inScope = run => run() }) {
  const cell = new Int32Array(new SharedArrayBuffer(4));
  return {
    setUp: async () => void (await plain.exec(SCHEMA)),
    /** Each caller makes its next request when it has its answer. */
    saturate: (kind, load) => transfersFor(requestsOf(plain, PLAIN)[kind])(load),
    /** Resolves to the times of each kind of request, without its rendering. */
    async serve(arrivals, { renderMs = 0, usesDrizzle, usesScope }) {
      const requests = usesDrizzle
        ? requestsOf(drizzle, drizzleStatements(table, columns))
        : requestsOf(plain, PLAIN);
      const times = { page: [], insert: [], transaction: [] };
      const serveOne = async kind => {
        const from = performance.now();
        await (usesScope ? inScope(requests[kind]) : requests[kind]());
        times[kind].push(performance.now() - from);
        // Blocks the event loop without using a core, as if each replica had a machine of its own.
        if (renderMs > 0) Atomics.wait(cell, 0, 0, renderMs);
      };
      const running = [];
      const start = performance.now();
      for (const { atMs, kind } of arrivals) {
        const leftMs = start + atMs - performance.now();
        await (leftMs > 0 ? pause(leftMs) : new Promise(setImmediate));
        running.push(serveOne(kind));
      }
      await Promise.all(running);
      return times;
    },
  };
}
