// Tells from SQLite's program whether a read may take long. One without a loop, such as a lookup by a unique key, can't.

import type { SqlValue } from '../database.ts';
import { pragmaOf } from '../sql/control-statements.ts';
import { trimStart, verbOf } from '../sql/tokens.ts';
import type { Connection } from './connection.ts';
import { type Query, runQuery } from './query.ts';

const QUERIES = ['SELECT', 'VALUES', 'WITH'];
const CHECKS = new Set<unknown>(['integrity_check', 'quick_check', 'foreign_key_check']);
/** A recursive query has only `Rewind`, and `Count` visits a whole table. */
const LOOPS = new Set<unknown>(['Next', 'Prev', 'Rewind', 'SorterNext', 'VFilter', 'Count']);

/**
 * Whether a statement reads rows of the database. False for a statement whose result depends only on the schema and the
 * connection.
 */
export function readsRows({ sql, isDescription }: Query): boolean {
  return !isDescription && (QUERIES.includes(verbOf(sql)) || CHECKS.has(pragmaOf(sql)?.name));
}

export function callsPragma({ sql }: Query): boolean {
  return /\bpragma_/i.test(sql);
}

/**
 * Whether a read may take long. Throws if the statement is not allowed. False for most PRAGMAs, which only the node's
 * connections check when they run.
 */
export function mayTakeLong(connection: Connection, query: Query): boolean {
  const { sql } = query;
  if (!readsRows(query) || callsPragma(query)) return false;
  if (CHECKS.has(pragmaOf(sql)?.name)) return true;
  const explain: Query = {
    ...query,
    sql: `EXPLAIN ${trimStart(sql)}`,
    shape: 'arrays',
    budget: undefined,
  };
  return (runQuery(connection, explain).rows as SqlValue[][]).some(([, opcode]) =>
    LOOPS.has(opcode),
  );
}
