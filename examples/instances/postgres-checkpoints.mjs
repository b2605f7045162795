// A checkpoint store in PostgreSQL: `checkpoint: { store: postgresCheckpoints(pool, 'orders') }`, where `pool` is a Pool of
// the package `pg`. Create the table once, with the statement SCHEMA.

import { buffer } from 'node:stream/consumers';

export const SCHEMA = `
  CREATE TABLE IF NOT EXISTS kontiki_checkpoints (
    service text PRIMARY KEY,
    generation bigint NOT NULL,
    log_index bigint NOT NULL,
    data bytea NOT NULL
  )`;

// One statement, so the comparison and the write are atomic.
const SAVE = `
  INSERT INTO kontiki_checkpoints AS stored VALUES ($1, $2, $3, $4)
  ON CONFLICT (service) DO UPDATE SET generation = $2, log_index = $3, data = $4
  WHERE (stored.generation, stored.log_index) <= ($5::bigint, $6::bigint)`;

const LOAD = 'SELECT data FROM kontiki_checkpoints WHERE service = $1';

export function postgresCheckpoints(pool, service) {
  return {
    async save(checkpoint, { replacesUpTo }) {
      const row = [service, checkpoint.generation, checkpoint.index, await buffer(checkpoint)];
      const result = await pool.query(SAVE, [...row, replacesUpTo.generation, replacesUpTo.index]);
      return result.rowCount === 1;
    },
    async load() {
      const { rows } = await pool.query(LOAD, [service]);
      return rows[0]?.data ?? null;
    },
  };
}
