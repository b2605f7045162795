// Quotes the beginning of a statement in a message. Its values and comments may be users' data, and are left out.

import { type Token, tokensOf, trimStart } from './tokens.ts';

const EXCERPT_LENGTH = 160;
const TOKENS_MAX = 1000;
const BEFORE_VALUE = ['=', '<', '>', '|', 'LIKE', 'GLOB', 'IS', 'THEN', 'ELSE'];
const BEFORE_LIST = ['VALUES', 'IN'];
const AFTER_LIST = ['SELECT', 'ON', 'RETURNING', 'AND', 'OR', 'BY'];

export function excerptOf(sql: string): string {
  const tokens = withoutColumns(tokensOf(trimStart(sql), TOKENS_MAX)).slice(0, EXCERPT_LENGTH + 1);
  let text = '';
  let isInList = false;
  for (const [at, token] of tokens.entries()) {
    const before = tokens[at - 1];
    isInList = isInList ? !AFTER_LIST.includes(token.key) : BEFORE_LIST.includes(token.key);
    const expectsValue = isInList || BEFORE_VALUE.includes(before?.key ?? '');
    if (before !== undefined && before.end < token.start) text += ' ';
    text += textOf(token, expectsValue && tokens[at + 1]?.key !== '.');
    if (endsTooEarly(token, tokens[at + 1])) {
      text += '...';
      break;
    }
  }
  return `\`${text.length > EXCERPT_LENGTH ? `${text.slice(0, EXCERPT_LENGTH)}...` : text}\``;
}

/** After an apostrophe that is not doubled, as in a dump of MySQL, the values are outside the quotes. */
function endsTooEarly({ kind, text, end }: Token, next: Token | undefined): boolean {
  if (kind !== 'string' || next === undefined) return false;
  return text.endsWith("\\'") || (next.start === end && next.kind !== 'symbol');
}

/** An ORM names every column, which would leave no room for the table and the condition. */
function withoutColumns(tokens: Token[]): Token[] {
  const from = tokens.findIndex(({ key }) => key === 'FROM');
  if (tokens[0]?.key !== 'SELECT' || from < 2 || tokens[from]!.start < EXCERPT_LENGTH / 3)
    return tokens;
  return tokens.toSpliced(1, from - 1, { ...tokens[1]!, kind: 'symbol', text: '...' });
}

/** @param mayBeValue People put strings in double quotes, which other builds of SQLite accept. */
function textOf({ kind, text }: Token, mayBeValue: boolean): string {
  if (kind === 'string') return "'...'";
  if (kind === 'number') return '?';
  return kind === 'name' && mayBeValue ? '"..."' : text.replace(/\s+/g, ' ');
}
