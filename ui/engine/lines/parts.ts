// The parts of a log line that tell of a server, and where they stand in it.

export const FIELDS = [
  'server',
  'term',
  'role',
  'vote',
  'log',
  'commit',
  'applied',
  'time',
] as const;

/**
 * `carried` is the term of a message, which says nothing of the server's own term.
 * `unclear` may be about another server. `claim` mentions a leader, but does not say that the line's server leads.
 */
export type Field = (typeof FIELDS)[number] | 'entry' | 'carried' | 'unclear' | 'claim';

export interface Span {
  readonly from: number;
  readonly to: number;
}

export interface Part extends Span {
  readonly field: Field;
  readonly value: string;
  /** The line says that this has just happened, as in "becomes leader". */
  readonly isEvent?: boolean;
}

/** Commands that are bytes are printed in brackets of their own. */
export const LIST = String.raw`\[(?:[^[\]]|\[[^[\]]*\])*\]`;
export const ROLE = '(?:state_?)?(?:leader|candidate|follower)';
export const SERVER_WORD = '(?:server|node|peer|raft|replica|rf|me|id)';

const NUMBERED = new RegExp(String.raw`^(?:${SERVER_WORD}|[SN]|节点)?[-_]?(\d+)$`, 'i');

/** Equal for the spellings of one server, such as `1`, `S1`, `n1` and `node1`. */
export function serverKey(name: string): string {
  return NUMBERED.exec(name)?.[1] ?? name;
}

/** The last group of the match is the value. The expression needs the flag `d`. */
export function partOf(field: Field, match: RegExpMatchArray): Part {
  const group = match.findLastIndex(text => text !== undefined);
  const [from, to] = match.indices![group]!;
  return { field, value: match[group]!.replace(/^"|"$/g, ''), from, to };
}

/** The words in front of a match, as far as they can change its meaning. */
export function before({ input = '', index = 0 }: RegExpMatchArray): string {
  return input.slice(Math.max(0, index - 40), index);
}

export function overlap(a: Span, b: Span): boolean {
  return a.from < b.to && b.from < a.to;
}

/** Spaces keep the rest of the line at its place. */
export function blankedParts(line: string, parts: readonly Span[]): string {
  return parts.reduce(
    (text, { from, to }) => text.slice(0, from).padEnd(to) + text.slice(to),
    line,
  );
}

/** Without what a terminal shows as colours. */
export function plain(line: string): string {
  return line.replace(/\u001b\[[\d;]*m/g, '').trimEnd();
}
