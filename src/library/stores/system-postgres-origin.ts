// Keeps a service from starting in the wrong place: on a copy of another database, whose stored jobs it would run, or empty
// beside its own state. A row beside the checkpoint names the database in which that was saved. A failover, a physical
// restore and a new host name all keep that name.

import type { Query } from './system-postgres-queue.ts';

/** A stored format. */
interface Origin {
  /** The system identifier, which initdb chooses; null if the role may not read it. */
  readonly server: string | null;
  readonly database: string;
}

/** The key of the row in kontiki_leases. Earlier releases never read it. */
function originKey(service: string): string {
  return `${service}\norigin`;
}

/**
 * Records the database in which the service's checkpoint was saved. Called in the transaction that has saved a checkpoint. A
 * running cluster thereby follows its database to a new server.
 */
export async function recordOrigin(query: Query, prefix: string, service: string): Promise<void> {
  await query(
    `INSERT INTO ${prefix}kontiki_leases AS stored VALUES ($1, 1, $2)
    ON CONFLICT (service) DO UPDATE SET value = $2 WHERE stored.value <> $2`,
    [originKey(service), JSON.stringify({ version: 1, ...(await originOf(query)) })],
  );
}

/** Rejects if the checkpoint is known to have been saved in another database. */
export async function checkOrigin(query: Query, prefix: string, service: string): Promise<void> {
  const [row] = await query(
    `SELECT value, relnamespace::regnamespace::text AS schema, quote_literal($2::text) AS service
    FROM ${prefix}kontiki_leases AS stored JOIN pg_class ON pg_class.oid = stored.tableoid WHERE service = $1`,
    [originKey(service), service],
  );
  if (row === undefined) return;
  const saved: Origin = JSON.parse(String(row['value']));
  const { server, database } = await originOf(query);
  const isSameServer = server === null || saved.server === null || server === saved.server;
  if (isSameServer && database === saved.database) return;
  const where = isSameServer ? '' : ' of another server';
  throw new Error(
    `it was copied from the database ${JSON.stringify(saved.database)}${where}, and this service would run that one's jobs. In a copy, as for staging, clear the state: docs/guide/stores.md#a-copy-of-the-database. If this database replaces the other, run: DELETE FROM ${row['schema']}.kontiki_leases WHERE service = ${row['service']} || chr(10) || 'origin';`,
  );
}

/** Rejects if a store's URL has saved this service's checkpoint, in the schema that it chooses for this connection. */
export async function checkNotInUrlSchema(query: Query, service: string): Promise<void> {
  const [table] = await query(
    `SELECT c.oid::regclass::text AS name, nspname::text AS schema
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE nspname = 'kontiki_' || current_schema() AND relname = 'kontiki_checkpoints'
      AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')`,
  );
  if (table === undefined) return;
  const rows = await query(`SELECT 1 FROM ${table['name']} WHERE service = $1`, [service]);
  if (rows.length > 0)
    throw new Error(
      `the state of this service is where a postgres:// URL has saved it. Pass postgresStore() the option schema: '${table['schema']}', or another service for a new state`,
    );
}

async function originOf(query: Query): Promise<Origin> {
  // A refused call would abort the transaction.
  const [session] = await query(
    `SELECT current_database()::text AS database,
      has_function_privilege(to_regprocedure('pg_catalog.pg_control_system()'), 'EXECUTE')::text AS reads`,
  );
  const [control] =
    session!['reads'] === 'true'
      ? await query('SELECT system_identifier::text AS id FROM pg_catalog.pg_control_system()')
      : [];
  return { server: control ? String(control['id']) : null, database: String(session!['database']) };
}
