// The SQL that runs several calls in one message and one transaction. Each call succeeds or fails by itself.
//
// A message of several statements can't have parameters, and PostgreSQL logs the text of a message that fails. So a block
// catches the errors and returns them as values. The calls reach it as a constant, which pg_stat_statements leaves out.

import { notPerformed } from './not-performed.ts';
import type { Row } from './system-postgres-queue.ts';

/** The subjects of statements, in the order in which they take locks. That is the same in all processes. */
export const SUBJECTS = ['lease', 'journal', 'messages'] as const;

/** Stands for the `data` of a statement. */
export const PAYLOAD = '\\payload';

/** One SQL statement of a batch. Its text is ASCII, and has no backslash but that of PAYLOAD. */
export interface Statement {
  readonly subject: (typeof SUBJECTS)[number];
  /** Statements that run first, each with a semicolon. They return no rows. */
  readonly before?: string;
  /** Returns columns of text. */
  readonly sql: string;
  /** The application's data, which must stay out of the server's log. `sql` then ends with `RETURNING 1`. */
  readonly data?: Uint8Array;
}

type Result = Row[] | null | { readonly code: string; readonly message: string };

/** After one call has waited for a lock in vain, the others do not wait as well. */
const BLOCK = `DO $$ DECLARE statement text; result json; results json[] := '{}'; BEGIN
  FOREACH statement IN ARRAY current_setting('kontiki.calls')::text[] LOOP
    BEGIN EXECUTE statement INTO result;
    EXCEPTION WHEN OTHERS OR query_canceled THEN
      result := json_build_object('code', SQLSTATE, 'message', SQLERRM);
      IF SQLSTATE IN ('55P03', '57014') THEN SET LOCAL lock_timeout = 1; END IF;
    END;
    results := array_append(results, result);
  END LOOP;
  PERFORM set_config('kontiki.results', to_json(results)::text, false);
END $$`;

/**
 * The SQL text that runs the statements as one batch. The results are sent after the commit: a process that pauses before it
 * has read a large one must hold no lock.
 */
export function batchSql(settings: string, statements: readonly Statement[]): string {
  const payloads = statements.flatMap(({ data }, i) =>
    data ? `, set_config('kontiki.data${i}', '${base64(data)}', true) IS NULL` : [],
  );
  const calls = statements.map(({ before = '', sql }, i) => {
    const filled = sql.replace(PAYLOAD, `decode(current_setting('kontiki.data${i}'), 'base64')`);
    const text = `${before} WITH result AS (${filled}) SELECT json_agg(result) FROM result`;
    return `'${text.replaceAll("'", "''")}'`;
  });
  return `BEGIN; ${settings}; SELECT set_config('kontiki.calls', ARRAY[${calls.join(', ')}]::text, true) IS NULL${payloads.join('')};
    ${BLOCK}; COMMIT; SHOW kontiki.results; RESET kontiki.results`;
}

/** BLOCK for one statement. PostgreSQL compiles and plans a block each time, so every expression counts. */
const WRITE_BLOCK = `DO $$ BEGIN EXECUTE current_setting('kontiki.calls');
EXCEPTION WHEN OTHERS OR query_canceled THEN
  PERFORM set_config('kontiki.results', json_build_array(json_build_object('code', SQLSTATE, 'message', SQLERRM))::text, true);
END $$`;

/** batchSql() for one write, which is all that a lone caller sends. Its result is too small to hold up the commit. */
export function writeSql(settings: string, { before = '', sql, data }: Statement): string {
  const filled = sql.replace(PAYLOAD, "decode(current_setting('kontiki.data'), 'base64')");
  const text = `${before} ${filled.replace(/RETURNING 1$/, "RETURNING set_config('kontiki.results', '[[{}]]', true)")}`;
  const values = { calls: text.replaceAll("'", "''"), data: base64(data!), results: '[null]' };
  const columns = Object.entries(values).map(
    ([name, value]) => `set_config('kontiki.${name}', '${value}', true) IS NULL`,
  );
  return `${settings}, ${columns.join(', ')}; ${WRITE_BLOCK}; SHOW kontiki.results`;
}

/** One statement without the block. */
export function plainSql({ before = '', sql, data }: Statement): string {
  return `${before} ${data ? sql.replace(PAYLOAD, `decode('${base64(data)}', 'base64')`) : sql}`;
}

function base64({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString('base64');
}

/** The rows or the error of each statement. */
export function batchResults(rows: readonly Row[]): (Row[] | Error)[] {
  const results: Result[] = JSON.parse(String(rows.at(-1)?.['kontiki.results']));
  return results.map(result =>
    result === null || Array.isArray(result)
      ? (result ?? [])
      : notPerformed(Object.assign(new Error(result.message), { code: result.code })),
  );
}
