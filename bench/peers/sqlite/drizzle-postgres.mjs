// A process of a service with Drizzle and a pool of connections to PostgreSQL.

import { drizzle } from 'drizzle-orm/node-postgres';
import * as columns from 'drizzle-orm/pg-core';
import pg from 'pg';
import { drizzleCalls } from './drizzle.mjs';

export function open({ connection, max }) {
  const pool = new pg.Pool({ ...connection, max, idleTimeoutMillis: 0 }).on('error', () => {});
  return drizzleCalls(drizzle(pool), columns.pgTable, columns);
}
