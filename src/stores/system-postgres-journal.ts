// The journal and the mailboxes of the PostgreSQL store. Each call is one message to the server, and so one transaction
// that a paused process can't keep open.

import { hasCode } from '../base/files.ts';
import {
  checkJournalRecord,
  checkMailbox,
  JOURNAL_PAGE,
  type JournalMethods,
  MESSAGE_KEPT_MS,
} from './common.ts';
import type { Row } from './system-postgres-queue.ts';

/** Stored formats. The messages are not logged: a crash of the database empties them, and their calls time out. */
export const JOURNAL_TABLES = {
  kontiki_journal:
    'service text, sequence bigint, data bytea NOT NULL, PRIMARY KEY (service, sequence)',
  kontiki_messages:
    'service text, mailbox text, id uuid, sent_at timestamptz NOT NULL DEFAULT clock_timestamp(), data bytea NOT NULL, PRIMARY KEY (service, mailbox, id)',
};
export const UNLOGGED_TABLES: readonly string[] = ['kontiki_messages'];

export interface JournalAccess {
  /** The schema and a dot, or nothing. */
  readonly prefix: string;
  /** The key of the service's rows, as an SQL expression. */
  readonly service: string;
  /** Both create missing tables. `slowly` uses the connection of checkpoints, so that it holds up no append. */
  run(sql: string, signal?: AbortSignal): Promise<Row[]>;
  slowly(sql: string, signal?: AbortSignal): Promise<Row[]>;
}

const INSUFFICIENT_PRIVILEGE = '42501';
/** The first key of the advisory lock, "Kont" in ASCII. It keeps the lock apart from the application's. */
const LOCK_CLASS = 0x4b6f6e74;

export function journalMethods({ prefix, service, run, slowly }: JournalAccess): JournalMethods {
  const journal = `${prefix}kontiki_journal`;
  const messages = `${prefix}kontiki_messages`;
  const own = `${journal} WHERE service = ${service}`;
  const last = `(SELECT coalesce(max(sequence), 0) FROM ${own})`;
  return {
    async loadJournal(after, call) {
      const page = `
        SELECT sequence, data, sum(length(data)) OVER (ORDER BY sequence) - length(data) AS before
        FROM ${own} AND sequence > ${after === 'last' ? `${last} - 1` : Number(after)} ORDER BY sequence LIMIT ${JOURNAL_PAGE.records}`;
      try {
        const sql = `SELECT sequence::text AS number, data FROM (${page}) page WHERE before < ${JOURNAL_PAGE.bytes} ORDER BY sequence`;
        const rows = await run(sql, call?.signal);
        return rows.map(({ number, data }) => ({
          sequence: Number(number),
          data: data as Uint8Array,
        }));
      } catch (error) {
        if ([error, (error as Error).cause].some(one => hasCode(one, INSUFFICIENT_PRIVILEGE)))
          return null;
        throw error;
      }
    },
    // The lock orders the appends, and the statement after it sees all earlier ones. The primary key alone would accept a
    // record again after it was pruned.
    async appendJournal(record, call) {
      checkJournalRecord(record);
      const { sequence, data } = record;
      const sql = `SELECT pg_advisory_xact_lock(${LOCK_CLASS}, hashtext(${service}));
        INSERT INTO ${journal} SELECT ${service}, ${sequence}, ${bytes(data)} WHERE ${last} = ${sequence - 1} RETURNING 1`;
      return (await run(sql, call?.signal)).length === 2;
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
    async sendMessage(mailbox, data, call) {
      checkMailbox(mailbox);
      const values = `${service}, '${mailbox}', '${crypto.randomUUID()}', ${bytes(data)}`;
      await run(
        `INSERT INTO ${messages} (service, mailbox, id, data) VALUES (${values})`,
        call?.signal,
      );
    },
    async takeMessages(mailbox, call) {
      checkMailbox(mailbox);
      const sql = `
        WITH taken AS (
          DELETE FROM ${messages} WHERE service = ${service}
            AND (mailbox = '${mailbox}' OR sent_at < now() - interval '${MESSAGE_KEPT_MS} ms') RETURNING *
        ) SELECT data FROM taken WHERE mailbox = '${mailbox}' ORDER BY sent_at`;
      return (await run(sql, call?.signal)).map(({ data }) => data as Uint8Array);
    },
  };
}

function bytes({ buffer, byteOffset, length }: Uint8Array): string {
  return `decode('${Buffer.from(buffer, byteOffset, length).toString('base64')}', 'base64')`;
}
