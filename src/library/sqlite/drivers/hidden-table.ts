// Hides the node's table in the lists of tables, because schema tools would try to drop it. A query gets one more condition
// and keeps reading the list itself: a subquery in its place would lack `rowid`, or show it in `*`. Only where no
// condition can name the list, as in `FROM (sqlite_master) AS m`, a common table expression takes its place.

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

const QUERY_VERBS = ['WITH', 'SELECT', 'VALUES'];
const AFTER_WHERE = 'GROUP HAVING WINDOW ORDER LIMIT UNION EXCEPT INTERSECT ;'.split(' ');
const JOIN_TYPES = 'LEFT RIGHT FULL INNER CROSS NATURAL'.split(' ');
const AFTER_ON = [...AFTER_WHERE, ...JOIN_TYPES, 'WHERE', ',', 'JOIN'];
const AFTER_TABLE = [...AFTER_ON, 'ON', 'USING', 'INDEXED', 'NOT'];
const CLAUSES = [...AFTER_WHERE, ...QUERY_VERBS, 'FROM', 'WHERE'];

/** A list that is a table of a FROM clause. */
interface Mention {
  readonly name: string;
  readonly level: readonly Token[];
  /** The position of the prefix `main`, or of the list's name if it has no prefix. */
  readonly start: number;
  readonly at: number;
}

/** An edit of the query: it inserts a text, and drops the query's own text up to `until`. */
interface Edit {
  readonly at: number;
  readonly until?: number;
  readonly text: string;
}

/** The conditions for one WHERE or ON clause. */
interface Filter {
  /** Undefined if the query has no such clause yet. */
  readonly keyword: Token | undefined;
  readonly last: Token;
  readonly conditions: string[];
}

/** Returns the text of a read with the conditions added. Pass the names of its columns through withoutAddedText(). */
export function hidingRecordsTable(given: string): string {
  if (!MAY_READ_LIST.test(given)) return given;
  const pragma = pragmaOf(given);
  const isPragma = pragma?.name === 'table_list' && pragma.value === null;
  const sql = isPragma ? 'SELECT * FROM pragma_table_list' : trimStart(given);
  const tokens = tokensOf(sql).map(withoutKeyOfName);
  if (!QUERY_VERBS.includes(tokens[0]?.key ?? '')) return given;
  const levels = levelsOf(tokens);
  const ownNames = ownNamesIn(levels);
  const mentions = mentionsIn(levels, ownNames);
  const replaced = mentions.filter(one => isOutOfReach(one) && !ownNames.includes(one.name));
  const filters = filtersFor(mentions.filter(one => !isOutOfReach(one)));
  // An ON clause may end where a new WHERE begins.
  return [...filters.flatMap(editsOfFilter), ...replacementsOf(replaced, tokens)]
    .sort((a, b) => a.at - b.at || Number(b.text === ')') - Number(a.text === ')'))
    .reduceRight(
      (all, { at, until = at, text }) => `${all.slice(0, at)}/*+*/${text}/*-*/${all.slice(until)}`,
      sql,
    );
}

/** Restores a column's name. SQLite names the column of a subquery by its text, which would include the added conditions. */
export function withoutAddedText(column: string): string {
  return column.includes('/*+*/') ? column.replace(ADDED_TEXT, '') : column;
}

/** SQLite also takes `window`, `left` and the like as names. */
function withoutKeyOfName(token: Token, at: number, tokens: readonly Token[]): Token {
  const isName =
    token.key === 'WINDOW'
      ? tokens[at + 2]?.key !== 'AS'
      : JOIN_TYPES.includes(token.key) &&
        ![...JOIN_TYPES, 'OUTER', 'JOIN'].includes(tokens[at + 1]?.key ?? '');
  return isName ? { ...token, key: '' } : token;
}

/**
 * The tokens of the statement, and those within each pair of parentheses. An inner pair appears as `(` and `)` only. Tables
 * in parentheses get a FROM before them.
 */
function levelsOf(tokens: readonly Token[]): Token[][] {
  const levels: Token[][] = [[]];
  const open = [...levels];
  for (const [at, token] of tokens.entries()) {
    if (token.key === ')' && open.length > 1) open.pop();
    const level = open.at(-1)!;
    level.push(token);
    if (token.key !== '(') continue;
    const hasTables =
      beginsTable(level, level.length - 1) && !QUERY_VERBS.includes(tokens[at + 1]?.key ?? '');
    levels.push(hasTables ? [{ ...token, key: 'FROM' }] : []);
    open.push(levels.at(-1)!);
  }
  return levels;
}

/** A common table expression hides the list of the same name. */
function ownNamesIn(levels: readonly Token[][]): string[] {
  return levels.flatMap(level =>
    level.map(nameOf).filter((name, at) => LISTS.has(name) && clauseAt(level, at) === 'WITH'),
  );
}

function mentionsIn(levels: readonly Token[][], ownNames: readonly string[]): Mention[] {
  return levels.flatMap(level =>
    level.map(nameOf).flatMap((name, at) => {
      if (!LISTS.has(name) || ['.', '('].includes(level[at + 1]?.key ?? '')) return [];
      const hasSchema = level[at - 1]?.key === '.';
      const start = hasSchema ? at - 2 : at;
      const isList = hasSchema ? nameOf(level[start]) === 'main' : !ownNames.includes(name);
      return isList && beginsTable(level, start) ? [{ name, level, start, at }] : [];
    }),
  );
}

/** Whether the list is in parentheses, which can rename it, or shares its name with another table. */
function isOutOfReach({ name, level, at }: Mention): boolean {
  if (level[0]!.key === 'FROM') return true;
  const selectOf = (index: number) => level.slice(0, index).findLast(({ key }) => key === 'SELECT');
  const isNamesake = (token: Token, other: number) =>
    other !== at &&
    nameOf(token) === name &&
    beginsTable(level, level[other - 1]?.key === '.' ? other - 2 : other) &&
    nameOf(aliasOf(level, other)) === nameOf(aliasOf(level, at)) &&
    selectOf(other) === selectOf(at);
  return level.some(isNamesake);
}

function replacementsOf(mentions: readonly Mention[], tokens: readonly Token[]): Edit[] {
  if (mentions.length === 0) return [];
  const hasRowId = tokens.some(token => nameOf(token) === 'rowid');
  const tables = [...new Set(mentions.map(({ name }) => name))].map(name => {
    const condition = LISTS.get(name)!;
    const columns = hasRowId && condition === inSchema ? '*, rowid' : '*';
    return `${name} AS (SELECT ${columns} FROM main.${name} WHERE ${condition(name)})`;
  });
  const definition =
    tokens[0]!.key === 'WITH'
      ? { at: tokens[tokens[1]?.key === 'RECURSIVE' ? 1 : 0]!.end, text: `${tables.join()},` }
      : { at: 0, text: `WITH ${tables.join()}` };
  const withoutSchemas = mentions.map(({ level, start, at }) => ({
    at: level[start]!.start,
    until: level[at]!.start,
    text: '',
  }));
  return [definition, ...withoutSchemas];
}

function filtersFor(mentions: readonly Mention[]): Filter[] {
  const filters = new Map<Token, Filter>();
  for (const { name, level, start, at } of mentions) {
    const found = filterAfter(level, start);
    const place = found.keyword ?? found.last;
    if (!filters.has(place)) filters.set(place, found);
    filters.get(place)!.conditions.push(LISTS.get(name)!(aliasOf(level, at).text));
  }
  return [...filters.values()];
}

function editsOfFilter({ keyword, last, conditions }: Filter): Edit[] {
  const condition = conditions.join(' AND ');
  if (keyword === undefined) return [{ at: last.end, text: `WHERE ${condition}` }];
  return [
    { at: keyword.end, text: `${condition} AND (` },
    { at: last.end, text: ')' },
  ];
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

/** Whether a table of a FROM clause begins at this position. */
function beginsTable(level: readonly Token[], start: number): boolean {
  return (
    ['FROM', 'JOIN', ','].includes(level[start - 1]?.key ?? '') &&
    level[start - 2]?.key !== 'DISTINCT' &&
    clauseAt(level, start) === 'FROM'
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
