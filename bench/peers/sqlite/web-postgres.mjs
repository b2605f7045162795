// A replica of the web application with a pool of connections to PostgreSQL's primary.

import { drizzle } from 'drizzle-orm/node-postgres';
import * as columns from 'drizzle-orm/pg-core';
import pg from 'pg';
import { webCalls } from './web.mjs';

export function open({ connection }) {
  const pool = new pg.Pool({ ...connection, idleTimeoutMillis: 0 }).on('error', () => {});
  const on = client => ({ all: (sql, value) => client.query(sql.replace('?', '$1'), [value]) });
  const plain = {
    ...on(pool),
    exec: sql => pool.query(sql),
    async transaction(work) {
      const client = await pool.connect();
      await client.query('BEGIN');
      await work(on(client));
      await client.query('COMMIT');
      client.release();
    },
  };
  return webCalls({ plain, drizzle: drizzle(pool), table: columns.pgTable, columns });
}
