// The entries of a printed log: `1:x=1`, a term alone, or structs as Go's `%+v` and Node's `console.log()` print them.

import type { Cell } from './frame.ts';

/**
 * Many implementations keep an entry at index 0 that nobody has appended, so that the first real one has
 * index 1. It is the only one of term 0.
 */
export function wordsOf(log: string): string[] {
  const words = log.replace(/^\[|\]$/g, '').match(/\{(?:[^{}]|\{[^{}]*\})*\}|[^\s,]+/g) ?? [];
  return words.length > 0 && cellOf(0, words[0]!)?.term === 0 ? words.slice(1) : words;
}

/** The same command stands elsewhere in the memory of each server. */
const POINTER = /^&?0x[\da-f]{6,}$/;

/** Null for what names no term. */
export function cellOf(index: number, word: string): Cell | null {
  const [, term, text = ''] = /^(\d+)(?::(.*))?$/s.exec(word) ?? structOf(word) ?? [];
  if (term === undefined) return null;
  return { index, term: Number(term), kind: 'command', text: text.replace(POINTER, '') };
}

const FIELD = /\b(\w+):(.*?)(?=(?<!\s)\s+\w+:|\}$)/gs;
/** Node puts a space behind the brace and each colon, and quotes strings. */
const NODE_FIELD =
  /\b(\w+): ('(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|`[^`]*`|\{[^{}]*\}|\[[^[\]]*\]|[^\s,]+)/g;

/** The command is what is neither term nor index. */
function structOf(word: string): readonly (string | undefined)[] | null {
  if (!word.startsWith('{')) return null;
  const isOfNode = word.startsWith('{ ');
  const fields = [...word.matchAll(isOfNode ? NODE_FIELD : FIELD)].map(
    ([, name = '', value = '']) =>
      [name, isOfNode ? value.replace(/^'(.*)'$/s, '$1') : value] as const,
  );
  const term = fields.find(([name]) => /term$/i.test(name))?.[1];
  const command = fields.find(([name]) => !/(term|index)$/i.test(name))?.[1];
  return /^\d+$/.test(term ?? '') ? [word, term, command] : null;
}
