// Hashes the rows of a database in slices, in the order of the tables' names and keys. Values are hashed with their types.
// Text is read as hex, because releases of Node decode NUL and invalid UTF-8 differently. The query passes each row to a
// function, which costs less than half of what returning the row would. It passes no BigInt, which would double the cost.

import type { Slice } from '../../node/formats/table-commands.ts';
import { costOf, mixValue } from '../../node/interfaces/state-scanner.ts';
import type { SqlValue } from '../database.ts';
import type { NativeDatabase, NativeStatement } from '../native.ts';
import { RECORDS_TABLE } from '../sql/allowed-sql.ts';
import { quoted } from '../sql/tokens.ts';

/** The size of a slice, and the cost of a row and a table besides their values, in units of the work for one number. */
const SLICE_COST = 12_000;
const ROW_COST = 1;
const TABLE_COST = 800;

/** The SQL function that hashes its arguments. It returns whether the slice is full. */
const HASH = `${RECORDS_TABLE}_hash`;
const ARGUMENTS_MAX = 100;

/** The index of a virtual table depends on when a node commits, so only the content of full-text tables is compared. */
const TABLES_FROM = `SELECT name, wr FROM pragma_table_list WHERE schema = 'main' AND name >= ? AND name <> '${RECORDS_TABLE}'
  AND (name NOT GLOB 'sqlite_*' OR name = 'sqlite_sequence')
  AND (type = 'table' OR (type = 'shadow' AND name GLOB '*_content')) ORDER BY name`;
const COLUMNS = 'SELECT name, type, hidden, pk FROM pragma_table_xinfo(?) ORDER BY cid';
const COMPUTED_ON_READ = 2;
/** In a column of such a type, the value decides whether a number is stored as an integer or as a real. */
const HAS_AFFINITY = /INT|CHAR|TEXT|^(REAL|FLOAT|DOUBLE)/i;
const PRIMARY_KEY = `SELECT c.name, c.coll, c."desc" FROM pragma_index_list(?) i, pragma_index_xinfo(i.name) c
  WHERE i.origin = 'pk' AND c.key ORDER BY c.seqno`;

/** A stored format: a table, and the key of its last row that was hashed. The key is empty before the first row. */
type Cursor = readonly [table: string, after: readonly SqlValue[]];
type Column = {
  readonly name: string;
  readonly type: string;
  readonly hidden: number;
  readonly pk: number;
};
type Query = readonly [sql: string, values: SqlValue[]];
type KeyColumn = { readonly name: string; readonly coll: string; readonly desc: number };

interface Layout {
  /** The key by which the rows are stored. */
  readonly key: readonly KeyColumn[];
  /** The other stored columns. */
  readonly columns: readonly string[];
  /** The columns that may hold both 1 and 1.0. */
  readonly untyped: readonly string[];
}

interface Progress {
  /** The hash of the present table. */
  hash: number;
  /** The rest of the slice. */
  left: number;
  /** The last query. Compiling one for a wide table takes as long as running it. */
  statement?: NativeStatement;
}

const progressByConnection = new WeakMap<NativeDatabase, Progress>();

export function scanRows(db: NativeDatabase, cursor: unknown, share = 1): Slice {
  const [first, after] = (cursor ?? ['', []]) as Cursor;
  const parts: [string, number][] = [];
  const progress = progressByConnection.get(db) ?? defineHash(db);
  progress.left = share * SLICE_COST;
  for (const { name, wr } of db.prepare(TABLES_FROM).all(first) as { name: string; wr: number }[]) {
    if (progress.left <= 0) return { parts, next: [name, []] satisfies Cursor };
    progress.left -= share * TABLE_COST;
    const layout = layoutOf(db, name, wr === 1);
    const { key, columns } = layout;
    progress.hash = [...key.map(one => one.name), ...columns].reduce(mixValue, 0);
    // A migration may have changed the key since the last slice.
    const from = name === first && after.length === key.length ? after : [];
    const last = hashUntilFull(db, progress, queriesAfter(name, layout, from));
    parts.push([`the table ${name}`, progress.hash]);
    if (last !== null) return { parts, next: [name, last] satisfies Cursor };
  }
  return { parts: parts.length > 0 ? parts : [['the list of tables', 0]], next: null };
}

function defineHash(db: NativeDatabase): Progress {
  const progress = { hash: 0, left: 0 };
  db.function(HASH, { varargs: true }, (...values) => {
    let { hash, left } = progress;
    for (const value of values) {
      hash = mixValue(hash, value);
      left -= typeof value === 'string' || value instanceof Uint8Array ? 2 * costOf(value) : 1;
    }
    progress.hash = hash;
    progress.left = left - ROW_COST;
    return progress.left <= 0 ? 1 : 0;
  });
  progressByConnection.set(db, progress);
  return progress;
}

/** Returns the key of the row that has filled the slice; null if the table ends before. */
function hashUntilFull(
  db: NativeDatabase,
  progress: Progress,
  queries: readonly Query[],
): SqlValue[] | null {
  for (const [sql, values] of queries) {
    const statement = progress.statement?.sourceSQL === sql ? progress.statement : db.prepare(sql);
    progress.statement = statement;
    statement.setReadBigInts(true);
    statement.setReturnArrays(true);
    const key = statement.get(...values) as SqlValue[] | undefined;
    if (key !== undefined) return key;
  }
  return null;
}

function layoutOf(db: NativeDatabase, table: string, isWithoutRowId: boolean): Layout {
  const all = db.prepare(COLUMNS).all(table) as Column[];
  const indexed = db.prepare(PRIMARY_KEY).all(table) as KeyColumn[];
  // A primary key without an index is another name of the row id.
  const isKeyStoredOnce = isWithoutRowId || indexed.length === 0;
  const others = all.filter(
    ({ hidden, pk }) => hidden !== COMPUTED_ON_READ && !(pk && isKeyStoredOnce),
  );
  return {
    key: isWithoutRowId ? indexed : rowIdBeside(all),
    columns: others.map(({ name }) => name),
    untyped: all.filter(({ type }) => !HAS_AFFINITY.test(type)).map(({ name }) => name),
  };
}

/** A column may have taken one of the row id's names. */
function rowIdBeside(columns: readonly { readonly name: string }[]): KeyColumn[] {
  const isFree = (alias: string) => columns.every(({ name }) => name.toLowerCase() !== alias);
  return [{ name: ['rowid', 'oid'].find(isFree) ?? '_rowid_', coll: 'BINARY', desc: 0 }];
}

/** The rows after the key (1, 2) are those with a = 1 and b > 2, and then those with a > 1. Each is a range of the index. */
function queriesAfter(
  table: string,
  { key, columns, untyped }: Layout,
  after: readonly SqlValue[],
): Query[] {
  const names = [...key.map(({ name }) => name), ...columns];
  const selected = names.map((name, i) => `${quoted(name)} AS c${i}`);
  const hashed = names.flatMap((name, i) =>
    untyped.includes(name) ? [argumentOf(`c${i}`), `typeof(c${i}) = 'real'`] : argumentOf(`c${i}`),
  );
  const terms = key.map(({ name, coll }) => `${quoted(name)} COLLATE ${quoted(coll)}`);
  const order = terms.map((term, i) => (key[i]!.desc ? `${term} DESC` : term));
  // The inner LIMIT keeps SQLite from moving the function into the subquery, where it might see the rows in another order.
  const query = (where: string, from: number) => `SELECT ${key.map((_, i) => textAsHex(`c${i}`))}
    FROM (SELECT ${selected} FROM main.${quoted(table)} WHERE ${where} ORDER BY ${order.slice(from)} LIMIT -1)
    WHERE ${hashCallOf(hashed)} LIMIT 1`;
  if (after.length === 0) return [[query('1', 0), []]];
  const ranges = key.map(({ desc }, last): Query => {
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

function textAsHex(column: string): string {
  return `CASE typeof(${column}) WHEN 'text' THEN hex(${column}) ELSE ${column} END`;
}

/** An integer that a JavaScript number can't hold becomes text. The comparison is faster than typeof(). */
function argumentOf(column: string): string {
  return `CASE WHEN +${column} BETWEEN -${Number.MAX_SAFE_INTEGER} AND ${Number.MAX_SAFE_INTEGER} THEN ${column}
    ELSE CASE typeof(${column}) WHEN 'text' THEN hex(${column}) WHEN 'integer' THEN 'i' || ${column} ELSE ${column} END END`;
}

/** SQLite limits the number of arguments, so the calls for a wide row are nested. */
function hashCallOf(names: readonly string[]): string {
  const earlier = names.slice(0, -ARGUMENTS_MAX);
  const last = names.slice(-ARGUMENTS_MAX);
  return `${HASH}(${earlier.length > 0 ? [hashCallOf(earlier), ...last] : last})`;
}
