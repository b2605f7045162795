// Asks SQLite from which columns an INSERT ... SELECT or a CREATE TABLE ... AS takes its values.

import type { Connection } from '../engine/connection.ts';
import { isLocalError } from '../engine/failures.ts';
import { type Action, sqlite } from '../native.ts';
import { keywordsIn, type Token, tokensOf, unquoted } from '../sql/tokens.ts';
import { folded, storedColumnsOf } from './parent-keys.ts';

const VIEW = `SELECT sql FROM sqlite_schema WHERE type = 'view' AND name = ? COLLATE NOCASE`;
const IS_TABLE = `SELECT 1 FROM sqlite_schema WHERE type = 'table' AND rootpage > 0 AND name = ? COLLATE NOCASE`;
/** SQLite names the origins of only one part of such a query. */
const COMPOUND = /\b(UNION|INTERSECT|EXCEPT|VALUES)\b/i;
const INDIRECT = /\bJOIN\b|\bSELECT\b.*\bSELECT\b/is;

/** The column of a table that a result column repeats. Null for an expression. */
export type Origin = { readonly table: string; readonly column: string } | null;

export interface Selection {
  /** The table that is filled. */
  readonly table: string;
  /** Its columns, in the order of `origins`. */
  readonly columns: readonly string[];
  readonly origins: readonly Origin[];
  /** Whether an outer join or a subquery may give NULL instead of an origin's value. */
  readonly mayGiveNull: boolean;
}

/**
 * Describes the columns that a statement copies into a table with SELECT. Returns null for any other statement, and if the
 * origins are uncertain. `columns` is empty for a table that is created.
 */
export function selectionOf(
  connection: Connection,
  sql: string,
  actions: readonly Action[],
): Selection | null {
  if (!/SELECT/i.test(sql)) return null;
  const { SQLITE_CREATE_TABLE, SQLITE_INSERT } = sqlite().constants;
  const created = actions.find(([code]) => code === SQLITE_CREATE_TABLE);
  const inserts = actions.filter(([code]) => code === SQLITE_INSERT);
  const table = (created ?? inserts.find(action => action[4] === null))?.[1];
  if (table === undefined || table === null) return null;
  const isFilledByTrigger = inserts.some(action => action[1] === table && action[4] !== null);
  if (!created && (isFilledByTrigger || !connection.own(IS_TABLE).get(table))) return null;
  const parts = partsOf(sql);
  if (parts === null) return null;
  const names = new Set(actions.flatMap(action => [action[1] ?? '', action[4] ?? '']));
  const views = [...names].flatMap(name => connection.own(VIEW).all(name));
  const words = [parts.query, ...views.map(view => String(view['sql']))]
    .map(text => keywordsIn(text))
    .join(' ');
  const origins = COMPOUND.test(words) ? null : originsOf(connection, parts.query);
  if (origins === null) return null;
  const columns = parts.columns.length > 0 ? parts.columns : storedColumnsOf(connection, table);
  return { table: folded(table), columns, origins, mayGiveNull: INDIRECT.test(words) };
}

/** Splits the statement into its list of columns and its query. */
function partsOf(sql: string): { readonly columns: string[]; readonly query: string } | null {
  const tokens = tokensOf(sql);
  const outer = outsideParentheses(tokens);
  const into = outer.findIndex(({ key }) => key === 'INTO' || key === 'TABLE');
  const from = outer.findIndex(({ key }, i) => i > into && (key === 'SELECT' || key === 'WITH'));
  if (into < 0 || from < 0) return null;
  const end = outer.find(
    ({ key }, i) =>
      i > from && (key === 'RETURNING' || (key === 'ON' && outer[i + 1]?.key === 'CONFLICT')),
  );
  const commonTables = outer.slice(0, into).findLast(({ key }) => key === ')');
  const list = outer.slice(into, from).find(({ key }) => key === '(');
  const inList = tokens.filter(
    ({ start, kind }) =>
      list !== undefined && start > list.start && start < outer[from]!.start && kind !== 'symbol',
  );
  return {
    columns: inList.map(token => folded(unquoted(token))),
    query: `${sql.slice(0, commonTables?.end ?? 0)} ${sql.slice(outer[from]!.start, end?.start)}`,
  };
}

/** Includes the outermost parentheses themselves. */
function outsideParentheses(tokens: readonly Token[]): Token[] {
  let depth = 0;
  return tokens.filter(({ key }) => (key === '(' ? depth++ : key === ')' ? --depth : depth) === 0);
}

function originsOf(connection: Connection, query: string): Origin[] | null {
  try {
    return connection.native
      .prepare(query)
      .columns()
      .map(({ table, column }) =>
        table === null || column === null ? null : { table: folded(table), column: folded(column) },
      );
  } catch (error) {
    if (isLocalError(error)) throw error;
    return null;
  }
}
