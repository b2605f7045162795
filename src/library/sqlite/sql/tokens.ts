// Splits SQL into tokens by the rules of SQLite. All code that must tell keywords from strings, names and comments uses it.

/** A `word` is a keyword or a name without quotes, and a `name` has quotes. A `string` may be a BLOB. */
export type TokenKind = 'word' | 'name' | 'string' | 'number' | 'parameter' | 'symbol' | 'comment';

export interface Token {
  readonly kind: TokenKind;
  readonly text: string;
  readonly start: number;
  readonly end: number;
  /** A word in upper case, or a symbol. Empty for the other kinds. */
  readonly key: string;
}

const NUMBER = /\.?\d(?:[eE][-+]\d|[\w.])*/y;
const DIGITS = /\d*/y;
const WORD = /[\w$\x80-\uffff]*/y;
/** No white space or comment begins with a character from `A` to `z`. */
const LETTER_A = 0x41;
const LETTER_Z = 0x7a;

/** Visits the tokens without an object for each, because a dump has millions. An unclosed one ends with the text. */
export class Scanner {
  kind: TokenKind = 'symbol';
  start = 0;
  end = 0;
  readonly #sql: string;

  constructor(sql: string) {
    this.#sql = sql;
  }

  get token(): Token {
    const { kind, start, end } = this;
    const text = this.#sql.slice(start, end);
    const key = kind === 'word' || kind === 'symbol' ? text.toUpperCase() : '';
    return { kind, text, start, end, key };
  }

  /** Returns false at the end of the text. */
  next(): boolean {
    const sql = this.#sql;
    let at = this.end;
    while (at < sql.length && isSpace(sql.charCodeAt(at))) at += 1;
    if (at >= sql.length) return false;
    this.start = at;
    this.end = at + 1;
    this.kind = this.#read(sql.charAt(at), sql.charAt(at + 1));
    return true;
  }

  #read(first: string, second: string): TokenKind {
    switch (first) {
      case ',':
      case '(':
      case ')':
        return 'symbol';
      case "'":
        return this.#quoted('string', 1, first);
      case '"':
      case '`':
        return this.#quoted('name', 1, first);
      case '[':
        return this.#until('name', 1, ']');
      case '-':
        return second === '-' ? this.#until('comment', 2, '\n') : 'symbol';
      case '/':
        return second === '*' ? this.#until('comment', 2, '*/') : 'symbol';
      case '?':
        this.#matches(DIGITS, 1);
        return 'parameter';
      case ':':
      case '@':
      case '$':
        return this.#matches(WORD, 1) ? 'parameter' : 'symbol';
      default:
        if (second === "'" && (first === 'x' || first === 'X'))
          return this.#quoted('string', 2, second);
        if (first <= '9' && this.#matches(NUMBER, 0)) return 'number';
        return this.#matches(WORD, 0) ? 'word' : 'symbol';
    }
  }

  #until(kind: TokenKind, offset: number, closer: string): TokenKind {
    const at = this.#sql.indexOf(closer, this.start + offset);
    this.end = at < 0 ? this.#sql.length : at + closer.length;
    return kind;
  }

  /** A doubled quote does not end the token. */
  #quoted(kind: TokenKind, offset: number, quote: string): TokenKind {
    this.#until(kind, offset, quote);
    while (this.#sql.charAt(this.end) === quote)
      this.#until(kind, this.end + 1 - this.start, quote);
    return kind;
  }

  #matches(pattern: RegExp, offset: number): boolean {
    const from = this.start + offset;
    pattern.lastIndex = from;
    if (!pattern.test(this.#sql) || pattern.lastIndex === from) return false;
    this.end = pattern.lastIndex;
    return true;
  }
}

/** Includes the byte order mark. */
function isSpace(code: number): boolean {
  return code === 0x20 || (code >= 0x09 && code <= 0x0d) || code === 0xfeff;
}

/** The first tokens, without comments. */
export function tokensOf(sql: string, countMax = Number.POSITIVE_INFINITY): Token[] {
  const tokens: Token[] = [];
  for (const scanner = new Scanner(sql); tokens.length < countMax && scanner.next();)
    if (scanner.kind !== 'comment') tokens.push(scanner.token);
  return tokens;
}

export function parametersIn(sql: string): string[] {
  const names: string[] = [];
  for (const scanner = new Scanner(sql); scanner.next();)
    if (scanner.kind === 'parameter') names.push(scanner.token.text);
  return names;
}

/** The first keyword of a statement, in upper case. */
export function verbOf(sql: string): string {
  return tokensOf(trimStart(sql), 1)[0]?.key ?? '';
}

/** The keys of the tokens between single spaces, for a pattern. Each value or quoted name is `_`. */
export function outlineOf(tokens: readonly Token[]): string {
  return tokens.map(({ key }) => key || '_').join(' ');
}

/** Replaces the strings, quoted names and comments, by default with a space. */
export function keywordsIn(sql: string, replacementOf = (_: Token) => ' '): string {
  let text = '';
  let from = 0;
  for (const scanner = new Scanner(sql); scanner.next();) {
    const { kind, start, end } = scanner;
    if (kind !== 'string' && kind !== 'name' && kind !== 'comment') continue;
    text += sql.slice(from, start) + replacementOf(scanner.token);
    from = end;
  }
  return text + sql.slice(from);
}

export function withoutComments(sql: string): string {
  return keywordsIn(sql, ({ kind, text }) => (kind === 'comment' ? ' ' : text));
}

/** The token without its quotes. SQLite accepts a string where it expects a name. */
export function unquoted({ kind, text }: Token): string {
  if (kind !== 'name' && kind !== 'string') return text;
  const quote = text.charAt(0);
  const inner = text.slice(1, -1);
  return quote === '[' ? inner : inner.replaceAll(quote + quote, quote);
}

export function quoted(name: string): string {
  return `"${name.replaceAll('"', '""')}"`;
}

/**
 * Removes the white space, comments and semicolons before the first statement. Logged statements rely on it to remove more
 * than SQLite would skip, such as a no-break space.
 */
export function trimStart(sql: string): string {
  if (sql.charCodeAt(0) >= LETTER_A && sql.charCodeAt(0) <= LETTER_Z) return sql;
  return sql.replace(/^(?:[\s;]+|--.*|\/\*[\s\S]*?(?:\*\/|$))*/, '');
}
