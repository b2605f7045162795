// PostgreSQL, which the command has started before. The variable DRIVER is the folder in which `pg` is installed.

import { execFile } from 'node:child_process';
import { createRequire } from 'node:module';
import { promisify } from 'node:util';

const WRITES_PER_CHECKPOINT = 40;

const { Pool } = createRequire(`${process.env.DRIVER}/`)('pg');
const pool = new Pool().on('error', console.error);
let writes = 0;

await pool.query('CREATE TABLE IF NOT EXISTS ledger (key text PRIMARY KEY, value text NOT NULL)');

export async function health() {
  await pool.query('SELECT 1');
}

export async function put(key, value) {
  await pool.query('INSERT INTO ledger VALUES ($1, $2)', [key, value]);
  // Without checkpoints, a successor would need only the WAL.
  if (++writes % WRITES_PER_CHECKPOINT === 0) pool.query('CHECKPOINT').catch(console.error);
}

export async function all() {
  const { rows } = await pool.query('SELECT json_object_agg(key, value) AS values FROM ledger');
  return rows[0].values;
}

/** It reads every page of the database, which also verifies their checksums. */
export async function check() {
  await promisify(execFile)('pg_amcheck', ['--install-missing', '--heapallindexed']);
}
