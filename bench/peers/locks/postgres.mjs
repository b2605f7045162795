// The adapter of PostgreSQL's advisory locks, with prepared statements. A lock belongs to a session, so each holder and
// waiter occupies a connection.

import pg from 'pg';

const CONNECTIONS = 16;
const LOCK = { name: 'lock', text: 'SELECT pg_advisory_lock(hashtextextended($1, 0))' };
const UNLOCK = { name: 'unlock', text: 'SELECT pg_advisory_unlock(hashtextextended($1, 0))' };

export function open(server) {
  const pool = new pg.Pool({ ...server, max: CONNECTIONS, idleTimeoutMillis: 0 });
  return {
    async lock(name) {
      const client = await pool.connect();
      await client.query({ ...LOCK, values: [name] });
      return {
        async release() {
          await client.query({ ...UNLOCK, values: [name] });
          client.release();
        },
      };
    },
  };
}
