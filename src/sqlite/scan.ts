// Hashes the rows of a database in slices, in the order of the tables' names and keys. Values are hashed with their types.
// Text is read as hex, because releases of Node decode NUL and invalid UTF-8 differently.

import { costOf, mixValue, type Slice } from '../node/consistency/state-scanner.ts';
import { quoted, RECORDS_TABLE } from './allowed-sql.ts';
import type { SqlValue } from './database.ts';
import type { NativeDatabase } from './native.ts';

/** The size of a slice, and the cost of a row and a table besides their values, in the units of costOf(). */
const SLICE_COST = 7000;
const ROW_COST = 2;
const TABLE_COST = 500;

/** The index of a virtual table depends on when a node commits, so only the content of full-text tables is compared. */
const TABLES_FROM = `SELECT name, wr FROM pragma_table_list WHERE schema = 'main' AND name >= ? AND name <> '${RECORDS_TABLE}'
  AND (name NOT GLOB 'sqlite_*' OR name = 'sqlite_sequence')
  AND (type = 'table' OR (type = 'shadow' AND name GLOB '*_content')) ORDER BY name`;
const COLUMNS = 'SELECT name, hidden FROM pragma_table_xinfo(?) ORDER BY cid';
const COMPUTED_ON_READ = 2;
const PRIMARY_KEY = `SELECT c.name, c.coll, c."desc" FROM pragma_index_list(?) i, pragma_index_xinfo(i.name) c
  WHERE i.origin = 'pk' AND c.key ORDER BY c.seqno`;

/** A stored format: a table, and the key of its last row that was hashed. The key is empty before the first row. */
type Cursor = readonly [table: string, after: readonly SqlValue[]];
type KeyColumn = { readonly name: string; readonly coll: string; readonly desc: number };

export function scanRows(db: NativeDatabase, cursor: unknown, share = 1): Slice {
  const [first, after] = (cursor ?? ['', []]) as Cursor;
  const parts: [string, number][] = [];
  let left = share * SLICE_COST;
  for (const { name, wr } of db.prepare(TABLES_FROM).all(first) as { name: string; wr: number }[]) {
    if (left <= 0) return { parts, next: [name, []] satisfies Cursor };
    left -= share * TABLE_COST;
    const all = db.prepare(COLUMNS).all(name) as { name: string; hidden: number }[];
    const columns = all.filter(({ hidden }) => hidden !== COMPUTED_ON_READ).map(one => one.name);
    const key = wr ? (db.prepare(PRIMARY_KEY).all(name) as KeyColumn[]) : rowIdBeside(all);
    const part: [string, number] = [`the table ${name}`, columns.reduce(mixValue, 0)];
    parts.push(part);
    // A migration may have changed the key since the last slice.
    const from = name === first && after.length === key.length ? after : [];
    for (const [sql, values] of queriesAfter(name, key, columns, from)) {
      const statement = db.prepare(sql);
      statement.setReadBigInts(true);
      statement.setReturnArrays(true);
      for (const row of statement.iterate(...values) as Iterable<unknown> as Iterable<SqlValue[]>) {
        for (const value of row) {
          part[1] = mixValue(part[1], value);
          left -= costOf(value);
        }
        left -= ROW_COST;
        if (left <= 0) return { parts, next: [name, row.slice(0, key.length)] satisfies Cursor };
      }
    }
  }
  return { parts: parts.length > 0 ? parts : [['the list of tables', 0]], next: null };
}

/** A column may have taken one of the row id's names. */
function rowIdBeside(columns: readonly { readonly name: string }[]): KeyColumn[] {
  const isFree = (alias: string) => columns.every(({ name }) => name.toLowerCase() !== alias);
  return [{ name: ['rowid', 'oid'].find(isFree) ?? '_rowid_', coll: 'BINARY', desc: 0 }];
}

/** The rows after the key (1, 2) are those with a = 1 and b > 2, and then those with a > 1. Each is a range of the index. */
function queriesAfter(
  table: string,
  key: readonly KeyColumn[],
  columns: readonly string[],
  after: readonly SqlValue[],
): [sql: string, values: SqlValue[]][] {
  const selected = [...key.map(({ name }) => name), ...columns]
    .map(quoted)
    .map(name => `iif(typeof(${name}) = 'text', hex(${name}), ${name})`);
  const terms = key.map(({ name, coll }) => `${quoted(name)} COLLATE ${quoted(coll)}`);
  const order = terms.map((term, i) => (key[i]!.desc ? `${term} DESC` : term));
  const query = (where: string, from: number) =>
    `SELECT ${selected} FROM main.${quoted(table)} WHERE ${where} ORDER BY ${order.slice(from)}`;
  if (after.length === 0) return [[query('1', 0), []]];
  const ranges = key.map(({ desc }, last): [string, SqlValue[]] => {
    const values = after.slice(0, last + 1);
    const beyond = desc ? '<' : '>';
    const conditions = values.map(
      (value, i) =>
        `${terms[i]} ${i < last ? '=' : beyond} ${typeof value === 'string' ? "unhex(?) || ''" : '?'}`,
    );
    return [query(conditions.join(' AND '), last), values];
  });
  return ranges.reverse();
}
