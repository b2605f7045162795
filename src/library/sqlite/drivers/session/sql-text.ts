// Adapts the text and the parameters of a session's statement. The sessions of all nodes share SQLite's connections, so
// the values that belong to one session are written into the text.

import type { SqlParameters, SqlValue } from '../../database.ts';
import type { Query } from '../../engine/query.ts';
import { parametersIn, type Token, tokensOf, withoutComments } from '../../sql/tokens.ts';
import { hidingRecordsTable, withoutAddedText } from '../hidden-table.ts';
import { LibsqlError } from './errors.ts';

export interface Counters {
  readonly rowId: bigint;
  readonly changes: number;
}

const MAY_CHANGE = /last_insert_rowid|changes|sqlite_|table_list/i;
const REPLACED_CALL = /\(\/\*=([^*]+)\*\/.*?\/\*=\*\/\)/g;

/**
 * Writes the session's counters into a statement. A definition keeps its text, because a trigger or a view calls its functions
 * later.
 */
export function adaptedSql({ sql, kind }: Query, { rowId, changes }: Counters): string {
  if ((kind !== 'read' && kind !== 'change') || !MAY_CHANGE.test(sql)) return sql;
  const isRead = kind === 'read';
  const values: Record<string, string | false> = {
    // Each transaction begins with 0, and a statement may insert several rows.
    LAST_INSERT_ROWID: isRead ? `${rowId}` : `coalesce(nullif(last_insert_rowid(), 0), ${rowId})`,
    CHANGES: `${changes}`,
    SQLITE_VERSION: isRead && `'${process.versions['sqlite']}'`,
  };
  const text = replaceTriples(sql, (name, open, close) => {
    const value = open.key === '(' && close.key === ')' && values[name.key];
    return value
      ? `(/*=${withoutComments(sql.slice(name.start, close.end))}*/${value}/*=*/)`
      : null;
  });
  return isRead ? hidingRecordsTable(text) : text;
}

/** The names of the parameters by their positions, as SQLite numbers them; null for `?`. */
export function parameterNamesOf(sql: string): (string | null)[] {
  const names: (string | undefined)[] = [];
  const seen = new Set<string>();
  for (const name of parametersIn(sql)) {
    if (name === '?') names.push(undefined);
    else if (name[0] === '?') names[Number(name.slice(1)) - 1] ??= name;
    else if (!seen.has(name)) names.push(name);
    seen.add(name);
  }
  return Array.from(names, name => name ?? null);
}

/** Restores a column's name. SQLite names the column of an expression by its text, which adaptedSql() may have changed. */
export function originalName(column: string): string {
  return withoutAddedText(column.includes('/*=') ? column.replace(REPLACED_CALL, '$1') : column);
}

/** Replaces each run of three tokens for which `replacementOf` returns a text. */
function replaceTriples(
  sql: string,
  replacementOf: (first: Token, second: Token, third: Token) => string | null,
): string {
  const tokens = tokensOf(sql);
  let text = '';
  let from = 0;
  for (let at = 0; at + 2 < tokens.length; at++) {
    const replacement = replacementOf(tokens[at]!, tokens[at + 1]!, tokens[at + 2]!);
    if (replacement === null) continue;
    text += sql.slice(from, tokens[at]!.start) + replacement;
    from = tokens[at + 2]!.end;
  }
  return text + sql.slice(from);
}

/**
 * Matches libSQL's arguments with the parameters of a statement. Unlike `node:sqlite`, libSQL also binds a named parameter
 * by its position, and ignores unused names.
 * @param refusesMisspelt A parameter without a value is NULL. With this, it is an error if a name is unused too.
 */
export function parametersFor(
  sql: string,
  values: SqlValue[],
  named: ReadonlyMap<string, SqlValue>,
  refusesMisspelt = false,
): SqlParameters {
  if (named.size === 0 && !/[:@$]/.test(sql)) return values;
  const byName: Record<string, SqlValue> = {};
  const taken = new Set<number>();
  const unused = new Set(refusesMisspelt ? named.keys() : []);
  let missing: string | undefined;
  let count = 0;
  for (const name of parametersIn(sql)) {
    if (name in byName) continue;
    const position = /^\?\d/.test(name) ? Number(name.slice(1)) - 1 : count;
    count = Math.max(count, position + 1);
    const key = named.has(name) ? name : name.slice(1);
    unused.delete(key);
    if (!named.has(key) && position >= values.length && !taken.has(position)) missing ??= name;
    if (name[0] !== '?') taken.add(position);
    else if (name === '?' || !named.has(key)) continue;
    byName[name] = (named.has(key) ? named.get(key) : values[position]) ?? null;
  }
  if (missing !== undefined && unused.size > 0)
    throw new LibsqlError(
      'ARGS_INVALID',
      `the parameter ${missing} has no value, and the argument ${[...unused][0]} is unused. Correct the name, or pass null.`,
    );
  return [byName, ...values.filter((_, position) => !taken.has(position))];
}
