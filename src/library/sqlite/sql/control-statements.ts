// Parses the statements that the node carries out itself: those of transactions and savepoints, and PRAGMAs. Each parser
// returns null for any other text.

import { outlineOf, type Token, tokensOf, trimStart, unquoted } from './tokens.ts';

/** More than the longest of these statements has. */
const TOKENS_MAX = 12;
const NAME = String.raw`[A-Z_\x80-\uffff]\S*`;
const BOUNDARY = new RegExp(
  `^(BEGIN|COMMIT|END|ROLLBACK)( DEFERRED| IMMEDIATE| EXCLUSIVE)?( TRANSACTION( (?!TO$)${NAME})?| READONLY)?$`,
);
const SAVEPOINT = new RegExp(
  `^(SAVEPOINT|(RELEASE|ROLLBACK( TRANSACTION( ${NAME})?)? TO)( SAVEPOINT)?) ${NAME}$`,
);
const PRAGMA = new RegExp(String.raw`^${NAME}( [=(]( [-+])? ${NAME}( \))?)?$`);

export interface Boundary {
  readonly verb: 'BEGIN' | 'COMMIT' | 'ROLLBACK';
  /** An extension of libSQL. */
  readonly isReadOnly: boolean;
  /** A BEGIN with IMMEDIATE or EXCLUSIVE. */
  readonly isImmediate: boolean;
}

export interface Savepoint {
  /** SAVEPOINT, RELEASE or ROLLBACK. */
  readonly verb: string;
  /** Without its quotes. */
  readonly name: string;
}

export interface Pragma {
  /** In lower case. */
  readonly name: string;
  readonly value: string | null;
}

export function boundaryOf(sql: string): Boundary | null {
  const tokens = shortStatement(sql);
  const verb = BOUNDARY.exec(outlineOf(tokens))?.[1] as Boundary['verb'] | 'END' | undefined;
  if (verb === undefined) return null;
  return {
    verb: verb === 'END' ? 'COMMIT' : verb,
    isReadOnly: tokens.at(-1)!.key === 'READONLY',
    isImmediate: ['IMMEDIATE', 'EXCLUSIVE'].includes(tokens[1]?.key ?? ''),
  };
}

export function savepointOf(sql: string): Savepoint | null {
  const tokens = shortStatement(sql);
  if (!SAVEPOINT.test(outlineOf(tokens))) return null;
  return { verb: tokens[0]!.key, name: unquoted(tokens.at(-1)!) };
}

/** Parses a PRAGMA statement. Null for any other statement, and for another database than `main`. */
export function pragmaOf(sql: string): Pragma | null {
  // Each query passes here.
  if (!/^PRAGMA/i.test(trimStart(sql))) return null;
  const [verb, ...tokens] = shortStatement(sql);
  if (verb?.key !== 'PRAGMA') return null;
  if (tokens[1]?.key === '.' && unquoted(tokens[0]!).toLowerCase() === 'main') tokens.splice(0, 2);
  if (!PRAGMA.test(outlineOf(tokens)) || tokens.some(({ kind }) => kind === 'parameter'))
    return null;
  const value = tokens.slice(2).filter(({ key }) => key !== ')' && key !== '+');
  const name = unquoted(tokens[0]!).toLowerCase();
  return { name, value: value.length === 0 ? null : value.map(unquoted).join('') };
}

/** The first tokens of a statement, without its semicolon. Empty if another statement follows. */
function shortStatement(sql: string): Token[] {
  const text = trimStart(sql).trimEnd();
  const tokens = tokensOf(text, TOKENS_MAX);
  const end = tokens.findIndex(({ key }) => key === ';');
  if (end < 0) return tokens;
  return trimStart(text.slice(tokens[end]!.end)) === '' ? tokens.slice(0, end) : [];
}
