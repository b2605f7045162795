// The mailboxes of the PostgreSQL store. Each taken message leaves a dead row, which no vacuum removes while a long
// transaction runs, such as a dump. So ids grow with the server's time, and a poll reads only the end of the index.

import { randomBytes } from 'node:crypto';
import type { CheckpointStore } from './checkpoint-options.ts';
import { checkMailbox, MESSAGE_KEPT_MS } from './common.ts';
import { PAYLOAD } from './system-postgres-batch.ts';
import { BY_INDEX, DATA, dataOf, type TableAccess } from './system-postgres-journal.ts';

/**
 * The definition of the table of messages, which is a stored format. The table is not logged: a crash of the database
 * empties it, and the calls in it time out.
 */
export const MESSAGE_TABLES = {
  kontiki_messages:
    'service text, mailbox text, id uuid, sent_at timestamptz NOT NULL DEFAULT clock_timestamp(), data bytea NOT NULL, PRIMARY KEY (service, mailbox, id)',
};

/** A poll starts this long before the last message that it has taken, because an earlier one may be committed later. */
const OVERLAP_US = 10_000_000;
/** At this interval a poll reads all rows of the service, and deletes those that have expired. */
const SWEEP_MS = 60_000;
const TAKE_BYTES_MAX = 64 * 1024 * 1024;

export function messageMethods({
  prefix,
  service,
  run,
}: TableAccess): Pick<CheckpointStore, 'sendMessage' | 'takeMessages'> {
  const table = `${prefix}kontiki_messages`;
  const own = `${table} WHERE service = ${service}`;
  /** For each mailbox, the time of the last message that was taken. */
  const takenUs = new Map<string, number>();
  let sweptAt = Number.NEGATIVE_INFINITY;
  return {
    async sendMessage(mailbox, data, call) {
      checkMailbox(mailbox);
      const id = idAt(microseconds('clock_timestamp()'), randomBytes(5).toString('hex'));
      const sql = `INSERT INTO ${table} (service, mailbox, id, data) VALUES (${service}, '${mailbox}', ${id}, ${PAYLOAD}) RETURNING 1`;
      await run({ subject: 'messages', sql, data }, call?.signal);
    },
    async takeMessages(mailbox, call) {
      checkMailbox(mailbox);
      const isSweep = performance.now() - sweptAt >= SWEEP_MS;
      if (isSweep) sweptAt = performance.now();
      const sweep = `DELETE FROM ${own} AND mailbox <> '${mailbox}' AND sent_at < now() - interval '${MESSAGE_KEPT_MS} ms';`;
      const lastUs = (!isSweep && takenUs.get(mailbox)) || OVERLAP_US;
      const firstId = idAt(
        `least(${lastUs}, ${microseconds('now()')}) - ${OVERLAP_US}`,
        '0000000000',
      );
      const recent = `${own} AND mailbox = '${mailbox}' AND id >= (SELECT ${firstId})`;
      const sizes = `SELECT id, sum(length(data)) OVER (ORDER BY sent_at, id) - length(data) AS before FROM ${recent}`;
      const sql = `DELETE FROM ${recent} AND id = ANY (ARRAY(SELECT id FROM (${sizes}) sizes WHERE before < ${TAKE_BYTES_MAX}))
        RETURNING ${microseconds('sent_at')}::text AS us, ${DATA}`;
      const before = isSweep ? BY_INDEX + sweep : BY_INDEX;
      const rows = await run({ subject: 'messages', before, sql }, call?.signal);
      rows.sort((a, b) => Number(a['us']) - Number(b['us']));
      if (rows.length > 0) takenUs.set(mailbox, Number(rows.at(-1)!['us']));
      return rows.map(dataOf);
    },
  };
}

function microseconds(time: string): string {
  return `(extract(epoch FROM ${time}) * 1000000)::bigint`;
}

/** An id that sorts by its time. */
function idAt(us: string, tenHexDigits: string): string {
  return `(lpad(to_hex(${us}), 22, '0') || '${tenHexDigits}')::uuid`;
}
