// Adapts the text and the parameters of a session's statement. The sessions of all nodes share SQLite's connections, so
// the values that belong to one session are written into the text.

import type { SqlParameters, SqlValue } from '../../database.ts';
import type { Query } from '../../engine/query.ts';
import { keywordsIn, NO_KEYWORDS, RECORDS_TABLE, trimStart } from '../../sql/allowed-sql.ts';

export interface Counters {
  readonly rowId: bigint;
  readonly changes: number;
}

const MAY_CHANGE = /last_insert_rowid|changes|sqlite_|table_list/i;
const CALL = new RegExp(
  String.raw`${NO_KEYWORDS.source}|\b(last_insert_rowid|changes|sqlite_version)\s*\(\s*\)`,
  'gi',
);
const REPLACED_CALL = /\(\/\*=([^*]+)\*\/.*?\/\*=\*\/\)/g;
const SCHEMA_TABLE = /\bsqlite_(master|schema)\b|table_list/i;
const LISTS_TABLES = /^PRAGMA\s+table_list[\s;]*$/i;
const TABLE_LIST = `, pragma_table_list AS (SELECT * FROM main.pragma_table_list WHERE name NOT GLOB '${RECORDS_TABLE}*')`;
const SCHEMA_PREFIX = new RegExp(
  String.raw`(["\x60[]?\bmain["\x60\]]?\.)(?=\W?sqlite_(?:master|schema)\b)|${NO_KEYWORDS.source}`,
  'gi',
);
const PARAMETER = /\?\d*|(?:[:@]|(?<![\w$\x80-\uffff])\$)[\w$\x80-\uffff]+/g;

/** A definition keeps its text, because a trigger or a view calls its functions later. */
export function adaptedSql({ sql, kind }: Query, { rowId, changes }: Counters): string {
  if ((kind !== 'read' && kind !== 'change') || !MAY_CHANGE.test(sql)) return sql;
  const isRead = kind === 'read';
  const values: Record<string, string | false> = {
    // Each transaction begins with 0, and a statement may insert several rows.
    last_insert_rowid: isRead ? `${rowId}` : `coalesce(nullif(last_insert_rowid(), 0), ${rowId})`,
    changes: `${changes}`,
    sqlite_version: isRead && `'${process.versions['sqlite']}'`,
  };
  const text = sql.replace(CALL, (call, name?: string) => {
    const value = name && values[name.toLowerCase()];
    return value ? `(/*=${call}*/${value}/*=*/)` : call;
  });
  return isRead && SCHEMA_TABLE.test(text) ? withoutRecordsTable(trimStart(text)) : text;
}

/** SQLite names the column of an expression by its text. */
export function originalName(column: string): string {
  return column.includes('/*=') ? column.replace(REPLACED_CALL, '$1') : column;
}

/** A common table expression hides the table of the same name. */
function withoutRecordsTable(sql: string): string {
  if (LISTS_TABLES.test(sql)) return withoutRecordsTable('SELECT * FROM pragma_table_list');
  const start = /^(?:WITH\b(?:\s+RECURSIVE\b)?|(?=SELECT|VALUES))/i.exec(sql)?.[0];
  if (start === undefined) return sql;
  const columns = /\browid\b/i.test(keywordsIn(sql)) ? '*, rowid' : '*';
  const rows = `(SELECT ${columns} FROM main.sqlite_schema WHERE tbl_name <> '${RECORDS_TABLE}')`;
  const rest = sql
    .slice(start.length)
    .replace(SCHEMA_PREFIX, (token, prefix) => (prefix ? '' : token));
  const list = /pragma_table_list\s*\(/i.test(sql) ? '' : TABLE_LIST;
  return `WITH sqlite_master AS ${rows}, sqlite_schema AS ${rows}${list}${start && ','} ${rest}`;
}

/** Unlike `node:sqlite`, libSQL also binds a named parameter by its position, and ignores unused names. */
export function parametersFor(
  sql: string,
  values: SqlValue[],
  named: ReadonlyMap<string, SqlValue>,
): SqlParameters {
  if (named.size === 0 && !/[:@$]/.test(sql)) return values;
  const byName: Record<string, SqlValue> = {};
  const taken = new Set<number>();
  let count = 0;
  for (const [name] of keywordsIn(sql).matchAll(PARAMETER)) {
    if (name in byName) continue;
    const position = /^\?\d/.test(name) ? Number(name.slice(1)) - 1 : count;
    count = Math.max(count, position + 1);
    const key = named.has(name) ? name : name.slice(1);
    if (name[0] !== '?') taken.add(position);
    else if (name === '?' || !named.has(key)) continue;
    byName[name] = (named.has(key) ? named.get(key) : values[position]) ?? null;
  }
  return [byName, ...values.filter((_, position) => !taken.has(position))];
}
