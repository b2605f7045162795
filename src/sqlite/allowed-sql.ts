// The SQL that a command or a read may use. A batch of commands shares one transaction, and its boundaries differ between
// nodes. So whatever ends a transaction, takes effect at its end or lives in a connection is refused.

import { type Action, sqlite } from './native.ts';

/** The table of the node's records. */
export const RECORDS_TABLE = '_kontiki';

const OWN_TRANSACTION = 'each command is a transaction already, and a throw rolls it back';
const DIFFERS = 'it differs between nodes';

/** ALTER TABLE and full-text search use the last three themselves. */
const PRAGMAS = new Set([
  ...['table_info', 'table_xinfo', 'index_list', 'index_info', 'index_xinfo'],
  ...['foreign_key_list', 'foreign_key_check', 'quick_check', 'data_version', 'page_size'],
]);
const LOCAL_FUNCTIONS =
  /^(total_changes|load_extension|fts5_source_id|sqlite_(version|source_id|offset|compileoption_\w+))$/i;

/** Strings, quoted names and comments. */
const NO_KEYWORDS = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|--.*|\/\*[\s\S]*?(?:\*\/|$)/g;

/** Returns why SQLite's authorizer must deny an action; null if it is allowed. */
export function denialOf([action, first, second, schema]: Action): string | null {
  const { constants } = sqlite();
  const is = (...names: string[]) => names.some(name => action === constants[`SQLITE_${name}`]);
  if (is('TRANSACTION', 'SAVEPOINT')) return `transactions and savepoints: ${OWN_TRANSACTION}`;
  if (is('ATTACH', 'DETACH')) return 'ATTACH or VACUUM: only one database is replicated';
  if (is('PRAGMA'))
    return PRAGMAS.has(first!.toLowerCase()) ? null : `PRAGMA ${first}: the node sets up SQLite`;
  if (is('FUNCTION')) return LOCAL_FUNCTIONS.test(second!) ? `${second}(): ${DIFFERS}` : null;
  // Each temporary object is a row that is inserted into that schema.
  if (is('INSERT') && schema === 'temp')
    return 'temporary tables, views or triggers: a restart would lose them';
  const names = [first, is('READ', 'UPDATE') ? null : second].map(name => name?.toLowerCase());
  if (names.some(name => name?.startsWith(RECORDS_TABLE)))
    return `${RECORDS_TABLE}: that table belongs to the node`;
  return names.includes('dbstat') ? `dbstat: ${DIFFERS}` : null;
}

export function keywordsIn(sql: string): string {
  return sql.replace(NO_KEYWORDS, ' ');
}

export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/** Like denialOf(), for the clauses that the authorizer does not see. */
export function deniedClauseIn(sql: string): string | null {
  const words = keywordsIn(sql);
  if (/\b(OR\s+|CONFLICT\s+|RAISE\s*\(\s*)ROLLBACK\b/i.test(words))
    return `ROLLBACK: use ABORT, because ${OWN_TRANSACTION}`;
  if (/\bINITIALLY\s+DEFERRED\b/i.test(words))
    return 'deferred foreign keys: they would be checked after the command has been answered';
  return null;
}

/** Removes the white space, comments and semicolons before the first statement. */
export function trimStart(sql: string): string {
  return sql.replace(/^(?:[\s;]+|--.*|\/\*[\s\S]*?(?:\*\/|$))*/, '');
}
