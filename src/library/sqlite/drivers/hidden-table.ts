// Hides the node's table in the lists of tables, because schema tools would try to drop it. A query gets one more condition
// and keeps reading the list itself: a subquery in its place would lack `rowid`, or show it in `*`.

import { RECORDS_TABLE } from '../sql/allowed-sql.ts';
import { pragmaOf } from '../sql/control-statements.ts';
import { outlineOf, type Token, tokensOf, trimStart, unquoted } from '../sql/tokens.ts';

const inSchema = (alias: string) => `${alias}.tbl_name IS NOT '${RECORDS_TABLE}'`;
/** This list also has the node's temporary tables. */
const inTableList = (alias: string) => `(${alias}.name GLOB '${RECORDS_TABLE}*') IS NOT 1`;
/** The condition for the visible rows of each list. It also holds for the NULLs of an outer join. */
const LISTS = new Map([
  ['sqlite_master', inSchema],
  ['sqlite_schema', inSchema],
  ['pragma_table_list', inTableList],
]);
const MAY_READ_LIST = /sqlite_(master|schema)|table_list/i;
const ADDED_TEXT = /\/\*\+\*\/.*?\/\*-\*\//gs;

const AFTER_WHERE = 'GROUP HAVING WINDOW ORDER LIMIT UNION EXCEPT INTERSECT ;'.split(' ');
const AFTER_ON = [...AFTER_WHERE, ...'WHERE , JOIN LEFT RIGHT FULL INNER CROSS NATURAL'.split(' ')];
const AFTER_TABLE = [...AFTER_ON, 'ON', 'USING', 'INDEXED', 'NOT'];
const CLAUSES = [...AFTER_WHERE, 'WITH', 'SELECT', 'VALUES', 'FROM', 'WHERE'];

/** The conditions for one WHERE or ON clause. */
interface Filter {
  /** Undefined if the query has no such clause yet. */
  readonly keyword: Token | undefined;
  readonly last: Token;
  readonly conditions: string[];
}

/** Takes the text of a read. Pass the names of its columns through withoutAddedText(). */
export function hidingRecordsTable(given: string): string {
  if (!MAY_READ_LIST.test(given)) return given;
  const pragma = pragmaOf(given);
  const isPragma = pragma?.name === 'table_list' && pragma.value === null;
  const sql = isPragma ? 'SELECT * FROM pragma_table_list' : trimStart(given);
  const tokens = tokensOf(sql);
  if (!['WITH', 'SELECT', 'VALUES'].includes(tokens[0]?.key ?? '')) return given;
  const additions = filtersFor(levelsOf(tokens)).flatMap(({ keyword, last, conditions }) => {
    const condition = conditions.join(' AND ');
    if (keyword === undefined) return [{ at: last.end, text: `WHERE ${condition}` }];
    return [
      { at: keyword.end, text: `${condition} AND (` },
      { at: last.end, text: ')' },
    ];
  });
  // An ON clause may end where a new WHERE begins.
  return additions
    .sort((a, b) => a.at - b.at || Number(b.text === ')') - Number(a.text === ')'))
    .reduceRight(
      (all, { at, text }) => `${all.slice(0, at)}/*+*/${text}/*-*/${all.slice(at)}`,
      sql,
    );
}

/** SQLite names the column of a subquery by its text. */
export function withoutAddedText(column: string): string {
  return column.includes('/*+*/') ? column.replace(ADDED_TEXT, '') : column;
}

/** The tokens of the statement, and those within each pair of parentheses. An inner pair appears as `(` and `)` only. */
function levelsOf(tokens: readonly Token[]): Token[][] {
  const levels: Token[][] = [[]];
  const open = [...levels];
  for (const token of tokens) {
    if (token.key === ')' && open.length > 1) open.pop();
    open.at(-1)!.push(token);
    if (token.key !== '(') continue;
    levels.push([]);
    open.push(levels.at(-1)!);
  }
  return levels;
}

function filtersFor(levels: readonly Token[][]): Filter[] {
  const mentions = levels.flatMap(level =>
    level.flatMap((token, at) => (LISTS.has(nameOf(token)) ? [{ level, at }] : [])),
  );
  // A common table expression hides the list of the same name.
  const ownNames = mentions
    .filter(({ level, at }) => clauseAt(level, at) === 'WITH')
    .map(({ level, at }) => nameOf(level[at]!));
  const filters = new Map<Token, Filter>();
  for (const { level, at } of mentions) {
    const name = nameOf(level[at]!);
    const hasSchema = level[at - 1]?.key === '.';
    const start = hasSchema ? at - 2 : at;
    const isList = hasSchema ? nameOf(level[start]) === 'main' : !ownNames.includes(name);
    if (!isList || !isTable(level, start, at)) continue;
    const found = filterAfter(level, start);
    const place = found.keyword ?? found.last;
    if (!filters.has(place)) filters.set(place, found);
    filters.get(place)!.conditions.push(LISTS.get(name)!(aliasOf(level, at).text));
  }
  return [...filters.values()];
}

function nameOf(token: Token | undefined): string {
  return token === undefined ? '' : unquoted(token).toLowerCase();
}

/** The keyword that begins the clause in which the token stands. */
function clauseAt(level: readonly Token[], at: number): string | undefined {
  const isClause = ({ key }: Token, i: number) =>
    i < at && CLAUSES.includes(key) && !(key === 'FROM' && level[i - 1]?.key === 'DISTINCT');
  return level.findLast(isClause)?.key;
}

/** Whether the name from `start` to `end` is a table of a FROM clause, without arguments. */
function isTable(level: readonly Token[], start: number, end: number): boolean {
  return (
    clauseAt(level, start) === 'FROM' &&
    ['FROM', 'JOIN', ','].includes(level[start - 1]!.key) &&
    level[start - 2]?.key !== 'DISTINCT' &&
    !['.', '('].includes(level[end + 1]?.key ?? '')
  );
}

function aliasOf(level: readonly Token[], at: number): Token {
  const next = level[at + 1];
  if (next?.key === 'AS') return level[at + 2] ?? next;
  return next === undefined || AFTER_TABLE.includes(next.key) ? level[at]! : next;
}

/** The right side of a LEFT JOIN gets its condition in ON, so that the left row stays. */
function filterAfter(level: readonly Token[], start: number): Filter {
  const clause = (keyword: string, ends: readonly string[]): Filter => {
    const rest = level.slice(start);
    const end = rest.findIndex(({ key }, at) => ends.includes(key) && rest[at - 1]?.key !== '.');
    const tokens = end < 0 ? rest : rest.slice(0, end);
    const found = tokens.find(({ key }) => key === keyword);
    return { keyword: found, last: tokens.at(-1)!, conditions: [] };
  };
  const isLeftJoin = /LEFT( OUTER)? JOIN$/.test(outlineOf(level.slice(0, start)));
  const on = isLeftJoin ? clause('ON', AFTER_ON) : null;
  return on?.keyword ? on : clause('WHERE', AFTER_WHERE);
}
