// The journal of the PostgreSQL store.

import { hasCode } from '../../core/base/files.ts';
import { checkJournalRecord, JOURNAL_PAGE, type JournalMethods } from './common.ts';
import { PAYLOAD, type Statement } from './system-postgres-batch.ts';
import type { Row } from './system-postgres-queue.ts';

/** The definition of the journal's table, which is a stored format. */
export const JOURNAL_TABLES = {
  kontiki_journal:
    'service text, sequence bigint, data bytea NOT NULL, PRIMARY KEY (service, sequence)',
};

export interface TableAccess {
  /** The schema and a dot, or nothing. */
  readonly prefix: string;
  /** The key of the service's rows, as an SQL expression. */
  readonly service: string;
  /** Both create missing tables. `slowly` uses the connection of checkpoints, so that it holds up no append. */
  run(statement: Statement, signal?: AbortSignal): Promise<Row[]>;
  slowly(sql: string, signal?: AbortSignal): Promise<Row[]>;
}

export const INSUFFICIENT_PRIVILEGE = '42501';
/** The first key of the advisory lock, "Kont" in ASCII. It keeps the lock apart from the application's. */
const LOCK_CLASS = 0x4b6f6e74;

/**
 * The settings that make PostgreSQL use an index. With the statistics of a table that was nearly empty, the planner would
 * read all its rows, also the dead ones.
 */
export const BY_INDEX = 'SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off;';

export function journalMethods({ prefix, service, run, slowly }: TableAccess): JournalMethods {
  const journal = `${prefix}kontiki_journal`;
  const own = `${journal} WHERE service = ${service}`;
  // PostgreSQL plans every append, and would make two plans for max().
  const last = `coalesce((SELECT sequence FROM ${own} ORDER BY sequence DESC LIMIT 1), 0)`;
  let wasRead = false;
  return {
    async loadJournal(after, call) {
      const page = `
        SELECT sequence, data, sum(length(data)) OVER (ORDER BY sequence) - length(data) AS before
        FROM ${own} AND sequence > ${after === 'last' ? `${last} - 1` : Number(after)} ORDER BY sequence LIMIT ${JOURNAL_PAGE.records}`;
      try {
        const sql = `SELECT sequence::text AS number, ${DATA} FROM (${page}) page WHERE before < ${JOURNAL_PAGE.bytes} ORDER BY sequence`;
        const rows = await run({ subject: 'journal', before: BY_INDEX, sql }, call?.signal);
        wasRead = true;
        return rows.map(row => ({ sequence: Number(row['number']), data: dataOf(row) }));
      } catch (error) {
        const isDenied = [error, (error as Error).cause].some(one =>
          hasCode(one, INSUFFICIENT_PRIVILEGE),
        );
        if (wasRead || !isDenied) throw error;
        // A role may have only the tables of 0.5. If it can't read the lease either, the store is failing.
        await run(
          { subject: 'lease', sql: `SELECT 1 FROM ${prefix}kontiki_leases LIMIT 0` },
          call?.signal,
        );
        return null;
      }
    },
    // The lock orders the appends, and the statement after it sees all earlier ones. The primary key alone would accept a
    // record again after it was pruned.
    async appendJournal(record, call) {
      checkJournalRecord(record);
      const { sequence, data } = record;
      const before = `${BY_INDEX} SELECT WHERE pg_advisory_xact_lock(${LOCK_CLASS}, hashtext(${service})) IS NULL;`;
      const sql = `INSERT INTO ${journal} SELECT ${service}, ${sequence}, ${PAYLOAD} WHERE ${last} = ${sequence - 1} RETURNING 1`;
      return (await run({ subject: 'journal', before, sql, data }, call?.signal)).length === 1;
    },
    async pruneJournal(before, call) {
      await slowly(
        `DELETE FROM ${own} AND sequence < least(${Number(before)}, ${last})`,
        call?.signal,
      );
    },
    async hasCheckpoint(call) {
      const sql = `SELECT 1 FROM ${prefix}kontiki_checkpoints WHERE service = ${service}`;
      return (await slowly(sql, call?.signal)).length === 1;
    },
  };
}

/** Selects the column `data` for dataOf(). */
export const DATA = "encode(data, 'base64') AS data";

export function dataOf({ data }: Row): Uint8Array {
  return Buffer.from(data as string, 'base64');
}
