// Splits SQL scripts into statements, and tells the kinds of statements apart by their text.

import { RECORDS_TABLE } from './allowed-sql.ts';
import { boundaryOf, pragmaOf, savepointOf } from './control-statements.ts';
import { outlineOf, Scanner, tokensOf, trimStart, verbOf } from './tokens.ts';

/**
 * The kind of an SQL statement. `change` has a count of changed rows, and `write` is any other statement that may write.
 * `boundary` begins or ends a transaction. `ignored` is PRAGMA optimize, whose choice of tables would depend on the past of
 * a connection, and a new encoding, which SQLite ignores once a database exists. `legacyOn` and `legacyOff` set PRAGMA
 * legacy_alter_table.
 */
export type StatementKind =
  | 'read'
  | 'change'
  | 'write'
  | 'savepoint'
  | 'boundary'
  | 'keysOff'
  | 'deferKeys'
  | 'keysOn'
  | 'endDeferral'
  | 'legacyOn'
  | 'legacyOff'
  | 'ignored';

/** Every node tells the kind of each statement that it repeats, so the usual ones take a short way. */
const CHANGE = /^(?:INSERT|UPDATE|DELETE) /i;
const SELECT = /^SELECT /i;
const WRITING_WITH = / (INSERT|UPDATE|DELETE|REPLACE INTO) /;
const TRIGGER = /^(EXPLAIN (QUERY PLAN )?)?CREATE (TEMP |TEMPORARY )?TRIGGER( |$)/;
const QUOTES = ['""', '``', '[]', "''"];

/**
 * Classifies a statement by its text. A text that is misjudged as a read can't write, because a read gets a read-only
 * connection, or a draft that is discarded.
 */
export function kindOf(sql: string): StatementKind {
  if (typeof sql !== 'string') throw new TypeError('SQL must be a string.');
  if (CHANGE.test(sql)) return 'change';
  if (SELECT.test(sql)) return 'read';
  switch (verbOf(sql)) {
    case 'SELECT':
    case 'VALUES':
    case 'EXPLAIN':
      return 'read';
    case 'INSERT':
    case 'UPDATE':
    case 'DELETE':
    case 'REPLACE':
      return 'change';
    case 'WITH':
      return /INSERT|UPDATE|DELETE|REPLACE/i.test(sql) &&
        WRITING_WITH.test(outlineOf(tokensOf(trimStart(sql))))
        ? 'change'
        : 'read';
    case 'SAVEPOINT':
    case 'RELEASE':
    case 'ROLLBACK':
      return plainSavepoint(sql) === null ? 'write' : 'savepoint';
    case 'BEGIN':
    case 'COMMIT':
    case 'END':
      return 'boundary';
    case 'PRAGMA':
      return kindOfPragma(sql);
    default:
      return 'write';
  }
}

/**
 * As kindOf(), for a statement from the log. The log has no reads. Before 0.9, a query with WITH and a parameter such as
 * `:update` was logged as a change.
 */
export function loggedKindOf(sql: string): StatementKind {
  const kind = kindOf(sql);
  return kind === 'read' && verbOf(sql) === 'WITH' ? 'change' : kind;
}

/** The text to log. The statements that a node carries out itself get one spelling. */
export function loggedTextOf(sql: string, kind: StatementKind): string {
  if (kind === 'savepoint') return plainSavepoint(sql)!;
  if (kind === 'deferKeys') return 'PRAGMA defer_foreign_keys = ON';
  return kind === 'endDeferral' ? 'PRAGMA defer_foreign_keys = OFF' : sql;
}

/** Without comments or doubled quotes. Null unless this is a savepoint that the user may have. */
function plainSavepoint(sql: string): string | null {
  const { verb, name = '' } = savepointOf(sql) ?? {};
  const quotes = QUOTES.find(pair => !name.includes(pair[1]!));
  if (name === '' || !quotes || name.toLowerCase().includes(RECORDS_TABLE)) return null;
  return `${verb === 'ROLLBACK' ? 'ROLLBACK TO' : verb} ${quotes[0]}${name}${quotes[1]}`;
}

function kindOfPragma(sql: string): StatementKind {
  const { name, value = null } = pragmaOf(sql) ?? {};
  if (name === 'optimize') return 'ignored';
  // A draft runs a read on the connection that writes, so any other spelling of this PRAGMA must not count as one.
  if (name === undefined) return /user_version/i.test(sql) ? 'write' : 'read';
  if (value === null) return 'read';
  if (name === 'encoding') return 'ignored';
  const isOn = /^(on|yes|true|[1-9]\d*)$/i.test(value);
  if (name === 'defer_foreign_keys') return isOn ? 'deferKeys' : 'endDeferral';
  if (name === 'foreign_keys') return isOn ? 'keysOn' : 'keysOff';
  if (name === 'legacy_alter_table') return isOn ? 'legacyOn' : 'legacyOff';
  return name === 'user_version' ? 'write' : 'read';
}

/** Returns the complete statements of a text, each with its semicolon, and the text after them. */
export function splitStatements(text: string): { statements: string[]; rest: string } {
  const statements: string[] = [];
  let from = 0;
  let afterSemicolon = 0;
  for (const scanner = new Scanner(text); scanner.next();) {
    if (text[scanner.start] !== ';') continue;
    const statement = trimStart(text.slice(from, scanner.end));
    const isComplete =
      !isTrigger(statement) || outlineOf(tokensOf(text.slice(afterSemicolon), 2)) === 'END ;';
    afterSemicolon = scanner.end;
    if (!isComplete) continue;
    if (statement !== '') statements.push(statement);
    from = scanner.end;
  }
  return { statements, rest: text.slice(from) };
}

function isTrigger(statement: string): boolean {
  return !CHANGE.test(statement) && TRIGGER.test(outlineOf(tokensOf(statement, 6)));
}

/** The statements of a whole script, whose last one needs no semicolon. */
export function statementsOf(script: string): string[] {
  if (typeof script !== 'string') throw new TypeError('SQL must be a string.');
  const { statements, rest } = splitStatements(script);
  const last = trimStart(rest);
  return last === '' ? statements : [...statements, last];
}

/**
 * Lets a script's own transactions run within one of ours. BEGIN and COMMIT are left out, and BEGIN and ROLLBACK become
 * a savepoint. One without its partner stays, and is refused when it runs.
 */
export function withoutBoundaries(statements: readonly string[]): string[] {
  const parts = statements.map(sql => [sql]);
  let begunAt: number | null = null;
  for (const [at, sql] of statements.entries()) {
    const verb = boundaryOf(sql)?.verb;
    if (verb === 'BEGIN') begunAt = at;
    else if (verb !== undefined && begunAt !== null) {
      const isKept = verb !== 'ROLLBACK';
      parts[begunAt] = isKept ? [] : ['SAVEPOINT "whole script"'];
      parts[at] = isKept ? [] : ['ROLLBACK TO "whole script"', 'RELEASE "whole script"'];
      // SQLite ignores a switch of keys within a transaction. OFF is obeyed all the same, because it keeps child rows.
      for (let i = begunAt; i < at && kindOf(statements[i]!) !== 'keysOff'; i++)
        if (kindOf(statements[i]!) === 'keysOn') parts[i] = [];
      begunAt = null;
    }
  }
  return parts.flat();
}

/** Whether the script turns foreign keys off, as the usual way to rebuild a table does. */
export function isRebuild(script: string): boolean {
  return (
    /foreign_keys/i.test(script) && statementsOf(script).some(sql => kindOf(sql) === 'keysOff')
  );
}
