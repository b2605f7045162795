// `sqlite3` takes a double-quoted name that is no column for a string, and Directus reads the schema with such queries.
// TypeORM must not get this fallback: it quotes all columns that way, so a missing one would read as its own name.

import { messageOf } from '../../../../core/base/errors.ts';
import { kindOf } from '../../sql/statements.ts';

/** The error is recognized by its text, because SQLite has no code for it. */
const UNKNOWN_NAME = /no such column: "([^"']*)" - should this be a string literal/;
const STRINGS_MAX = 20;

/** Retries a read with single quotes around each name that SQLite has not found. */
export async function withQuotedStrings<T>(
  sql: string,
  run: (sql: string) => Promise<T>,
  left: number = STRINGS_MAX,
): Promise<T> {
  try {
    return await run(sql);
  } catch (error) {
    const text = UNKNOWN_NAME.exec(messageOf(error))?.[1];
    if (text === undefined || left === 0 || kindOf(sql) !== 'read') throw error;
    const parts = sql.split(`"${text}"`);
    // A name that occurs twice is left alone, because the second could be a column of another table.
    if (parts.length !== 2) throw error;
    return withQuotedStrings(parts.join(`'${text}'`), run, left - 1);
  }
}
