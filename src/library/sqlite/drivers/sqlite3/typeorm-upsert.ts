// TypeORM computes the generated ids of an INSERT from the last row id, which says nothing about the rows that an upsert has
// updated or skipped. This file asks SQLite for the id of each row.

import { quoted, type Token, tokensOf, unquoted } from '../../sql/tokens.ts';

type Id = number | bigint;
type Row = Record<string, unknown>;

interface Columns {
  readonly columns: readonly { readonly databaseName: string }[];
}

export interface EntityMetadata {
  readonly tableName: string;
  readonly targetName: string;
  readonly primaryColumns: Columns['columns'];
  readonly generatedColumns: readonly { databaseName: string; generationStrategy?: string }[];
  readonly uniques: readonly Columns[];
  readonly indices: readonly (Columns & { readonly isUnique: boolean })[];
  /** The columns whose values come from the database. */
  getInsertionReturningColumns(): readonly { readonly isGenerated: boolean }[];
}

export interface QueryResult {
  /** For an INSERT: the last row id, or a row with the id for each entity. */
  raw: unknown;
  records: Row[];
}

type Run = (sql: string, parameters: readonly unknown[]) => Promise<QueryResult>;

/** An `INSERT ... VALUES ... ON CONFLICT` of TypeORM's query builder, for an entity with a generated id. */
interface Upsert {
  readonly entity: EntityMetadata;
  readonly idColumn: string;
  readonly columns: readonly string[];
  readonly values: string;
  readonly rowCount: number;
  readonly parameterCount: number;
  /** The columns of ON CONFLICT; empty if any conflict counts. */
  readonly target: readonly string[];
}

/** The last row id of each upsert, by the list of ids that TypeORM gets in its place. */
const lastRowIds = new WeakMap<object, unknown>();
const wrappedBuilders = new WeakSet<object>();

/**
 * Gives the caller of an upsert the last row id as `raw`, as for any other INSERT. TypeORM creates and clones its builders
 * by itself, so this wraps the method of their class. The results of other drivers pass unchanged.
 */
export function keepRawOfUpserts(insertBuilder: object): void {
  const prototype: { execute(): Promise<{ raw: object }> } = Object.getPrototypeOf(insertBuilder);
  if (wrappedBuilders.has(prototype)) return;
  wrappedBuilders.add(prototype);
  const { execute } = prototype;
  prototype.execute = async function () {
    const result = await execute.call(this);
    return lastRowIds.has(result.raw)
      ? Object.assign(result, { raw: lastRowIds.get(result.raw) })
      : result;
  };
}

/** Runs the statements of the query builders on one query runner. */
export class Upserts {
  readonly #run: Run;
  readonly #entities: () => readonly EntityMetadata[];
  /** Set if the last statement was an upsert of several rows: their ids, and the aliases of that column in a SELECT. */
  #last: { readonly aliases: readonly string[]; readonly ids: readonly (Id | undefined)[] } | null =
    null;

  constructor(run: Run, entities: () => readonly EntityMetadata[]) {
    this.#run = run;
    this.#entities = entities;
  }

  query(sql: string, parameters: readonly unknown[]): Promise<QueryResult> {
    const last = this.#last;
    this.#last = null;
    const upsert = upsertOf(sql, this.#entities);
    if (upsert !== null) return this.#upsert(upsert, sql, parameters);
    const result = this.#run(sql, parameters);
    if (last === null || /\bORDER BY\b/i.test(sql)) return result;
    // TypeORM now reads the rows' default values, and assigns them and the ids to its entities by position.
    const positions = new Map<unknown, number>(last.ids.map((id, at) => [id, at]));
    const positionOf = (row: Row) =>
      positions.get(row[last.aliases.find(alias => alias in row) ?? ''] ?? null) ?? last.ids.length;
    return result.then(found => {
      found.records.sort((a, b) => positionOf(a) - positionOf(b));
      return found;
    });
  }

  async #upsert(upsert: Upsert, sql: string, parameters: readonly unknown[]): Promise<QueryResult> {
    const { entity, idColumn, rowCount } = upsert;
    const result = await this.#run(`${sql}\nRETURNING ${quoted(idColumn)} AS id`, parameters);
    const written = result.records.map(({ id }) => id as Id);
    const ids =
      written.length === rowCount ? written : await this.#withSkipped(upsert, parameters, written);
    // With inheritance, several entities have one table.
    const aliases = this.#entities()
      .filter(({ tableName }) => tableName === entity.tableName)
      .map(({ targetName }) => `${targetName}_${idColumn}`);
    if (rowCount > 1) this.#last = { aliases, ids };
    const raw = Array.from({ length: rowCount }, (_, at) => ({ id: ids[at] }));
    lastRowIds.set(raw, result.raw);
    return Object.assign(result, { records: [], raw });
  }

  /** A skipped row has no id, as with PostgreSQL, unless TypeORM needs the id to read the row's default values. */
  async #withSkipped(
    upsert: Upsert,
    parameters: readonly unknown[],
    written: readonly Id[],
  ): Promise<(Id | undefined)[]> {
    const needsAll = upsert.entity.getInsertionReturningColumns().some(one => !one.isGenerated);
    if (written.length === 0 && !needsAll) return [];
    const { records } = await this.#run(
      lookUpOf(upsert),
      parameters.slice(0, upsert.parameterCount),
    );
    const found = records.map(({ id }) => id as Id | null);
    const matched = new Set(found);
    const wasWritten = new Set(written);
    // A row whose keys are NULL has had no conflict.
    const withoutKey = written.filter(id => !matched.has(id)).values();
    return found.map(id => {
      if (id === null) return withoutKey.next().value;
      return needsAll || wasWritten.delete(id) ? id : undefined;
    });
  }
}

/** Selects for each row of the VALUES the id of the stored row that has the same unique key. */
function lookUpOf({ entity, idColumn, columns, values, target }: Upsert): string {
  const { primaryColumns, uniques, indices, tableName } = entity;
  const declared = [
    { columns: primaryColumns },
    ...uniques,
    ...indices.filter(one => one.isUnique),
  ];
  const keys =
    target.length > 0 ? [target] : declared.map(key => key.columns.map(one => one.databaseName));
  const isEqual = (name: string) =>
    `stored.${quoted(name)} = given.column${columns.indexOf(name) + 1}`;
  const matches = keys
    .filter(key => key.length > 0 && key.every(name => columns.includes(name)))
    .map(key => key.map(isEqual).join(' AND '));
  const match = `SELECT stored.${quoted(idColumn)} FROM ${quoted(tableName)} stored WHERE ${matches.join(' OR ') || 0}`;
  return `SELECT (${match}) AS id FROM (${values}) given`;
}

function upsertOf(sql: string, entities: () => readonly EntityMetadata[]): Upsert | null {
  if (!/^INSERT INTO /.test(sql) || !sql.includes(' ON CONFLICT ')) return null;
  const tokens = tokensOf(sql);
  const entity = entities().find(({ tableName }) => tableName === unquoted(tokens[2]!));
  const id = entity?.generatedColumns.find(one => one.generationStrategy === 'increment');
  if (!entity || !id || tokens[3]?.key !== '(') return null;
  const start = endOfList(tokens, 3);
  if (tokens[start]?.key !== 'VALUES' || tokens.some(({ key }) => key === 'RETURNING')) return null;
  let end = start;
  let rowCount = 0;
  for (; end === start || tokens[end]?.key === ','; rowCount++) end = endOfList(tokens, end + 1);
  if (tokens[end + 1]?.key !== 'CONFLICT' || tokens.at(-1)!.key === ';') return null;
  return {
    entity,
    rowCount,
    idColumn: id.databaseName,
    columns: namesIn(tokens, 3),
    values: sql.slice(tokens[start]!.start, tokens[end]!.start),
    parameterCount: tokens.slice(0, end).filter(({ kind }) => kind === 'parameter').length,
    target: tokens[end + 2]?.key === '(' ? namesIn(tokens, end + 2) : [],
  };
}

/** The position after the parenthesis that closes the one at `start`. */
function endOfList(tokens: readonly Token[], start: number): number {
  let depth = 0;
  for (let at = start; at < tokens.length; at++) {
    if (tokens[at]!.key === '(') depth += 1;
    else if (tokens[at]!.key === ')' && --depth === 0) return at + 1;
  }
  return tokens.length;
}

function namesIn(tokens: readonly Token[], start: number): string[] {
  const list = tokens.slice(start, endOfList(tokens, start));
  return list.filter(({ kind }) => kind === 'name').map(unquoted);
}
