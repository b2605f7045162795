// Splits SQL scripts into statements, and tells the kinds of statements apart by their text.

import { keywordsIn, trimStart } from './allowed-sql.ts';

/**
 * `change` has a count of changed rows, and `write` is any other statement that may write. `boundary` begins or ends a
 * transaction. `ignored` is PRAGMA optimize, whose choice of tables would depend on the past of a connection.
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
  | 'ignored';

const NAME = String.raw`(?:[\w\x80-\uffff$]+|"[^"]+"|'[^']+'|\`[^\`]+\`|\[[^\]]+\])`;
const SAVEPOINT = new RegExp(
  String.raw`^(?:SAVEPOINT|(?:RELEASE|ROLLBACK(?:\s+TRANSACTION)?\s+TO)(?:\s+SAVEPOINT)?)\s*(${NAME})`,
  'i',
);
/** Every node tells the kind of each statement that it repeats, so the usual ones take a short way. */
const CHANGE = /^(?:INSERT|UPDATE|DELETE) /i;
const SELECT = /^SELECT /i;
const OPTIMIZE = /^PRAGMA\s+(?:main\.)?optimize(?:\s*[=(]\s*-?\w+\s*\)?)?/i;
const BOUNDARY =
  /^(BEGIN|COMMIT|END|ROLLBACK)(?:\s+(?:DEFERRED|IMMEDIATE|EXCLUSIVE))?(?:\s+TRANSACTION)?[\s;]*$/i;
const KEYS_PRAGMA = /^PRAGMA\s+(?:main\.)?(defer_)?foreign_keys\s*[=(]\s*['"]?(\w+)['"]?\s*\)?/i;

/** A text that is misjudged as a read can't write, because a read gets a read-only connection, or a draft that is discarded. */
export function kindOf(sql: string): StatementKind {
  if (typeof sql !== 'string') throw new TypeError('SQL must be a string.');
  if (CHANGE.test(sql)) return 'change';
  if (SELECT.test(sql)) return 'read';
  const text = trimStart(sql);
  const matchAll = (pattern: RegExp) => {
    const match = pattern.exec(text);
    return match && trimStart(text.slice(match[0].length)) === '' ? match : null;
  };
  switch (/^[a-z]*/i.exec(text)![0].toUpperCase()) {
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
      return /\b(INSERT|UPDATE|DELETE|REPLACE\s+INTO)\b/i.test(keywordsIn(text))
        ? 'change'
        : 'read';
    case 'SAVEPOINT':
    case 'RELEASE':
    case 'ROLLBACK':
      return matchAll(SAVEPOINT) && !/_kontiki/i.test(text) ? 'savepoint' : 'write';
    case 'BEGIN':
    case 'COMMIT':
    case 'END':
      return 'boundary';
    case 'PRAGMA':
      return matchAll(OPTIMIZE) ? 'ignored' : kindOfPragma(text, matchAll(KEYS_PRAGMA));
    default:
      return 'write';
  }
}

/** For a statement of the kind `savepoint`. The name is without its quotes. */
export function savepointOf(sql: string): { verb: string; name: string } {
  const [text, name] = SAVEPOINT.exec(trimStart(sql))!;
  const verb = /^[a-z]+/i.exec(text)![0].toUpperCase();
  return { verb, name: /^['"`[]/.test(name!) ? name!.slice(1, -1) : name! };
}

function kindOfPragma(text: string, keys: RegExpExecArray | null): StatementKind {
  if (keys === null) return /user_version\W*[=(]/i.test(text) ? 'write' : 'read';
  const isOn = /^(on|yes|true|[1-9]\d*)$/i.test(keys[2]!);
  if (keys[1] !== undefined) return isOn ? 'deferKeys' : 'endDeferral';
  return isOn ? 'keysOn' : 'keysOff';
}

/** The end of each token that may contain a semicolon, by its beginning. */
const CLOSERS: Readonly<Record<string, string>> = {
  "'": "'",
  '"': '"',
  '`': '`',
  '[': ']',
  '--': '\n',
  '/*': '*/',
};
const TRIGGER = /^CREATE\s+(?:TEMP(?:ORARY)?\s+)?TRIGGER\b/i;

/** Returns the complete statements of a text, each with its semicolon, and the text after them. */
export function splitStatements(text: string): { statements: string[]; rest: string } {
  const statements: string[] = [];
  const tokens = /['"`[;]|--|\/\*/g;
  let from = 0;
  for (let token = tokens.exec(text); token !== null; token = tokens.exec(text)) {
    if (token[0] !== ';') {
      const closer = CLOSERS[token[0]]!;
      const end = text.indexOf(closer, tokens.lastIndex);
      if (end < 0) break;
      tokens.lastIndex = end + closer.length;
      continue;
    }
    const statement = trimStart(text.slice(from, tokens.lastIndex));
    if (TRIGGER.test(statement) && !/;\s*END\s*;$/i.test(keywordsIn(statement))) continue;
    if (statement !== '') statements.push(statement);
    from = tokens.lastIndex;
  }
  return { statements, rest: text.slice(from) };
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
    const verb = BOUNDARY.exec(keywordsIn(sql))?.[1]?.toUpperCase();
    if (verb === 'BEGIN') begunAt = at;
    else if (verb !== undefined && begunAt !== null) {
      const isKept = verb !== 'ROLLBACK';
      parts[begunAt] = isKept ? [] : ['SAVEPOINT "whole script"'];
      parts[at] = isKept ? [] : ['ROLLBACK TO "whole script"', 'RELEASE "whole script"'];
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
