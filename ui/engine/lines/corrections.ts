// A person points at a word of one line and says what it means. That holds for all lines of the same kind: those
// that one print statement makes.

import { partsOf } from './fields.ts';
import { FIELDS, LIST, overlap, type Part, ROLE, type Span } from './parts.ts';

/** A role says that lines of this kind announce it, whatever their words are. */
export const MEANINGS = [...FIELDS, 'leader', 'candidate', 'follower', 'nothing'] as const;
export type Meaning = (typeof MEANINGS)[number];

export interface Correction {
  readonly kind: string;
  /** Counted from 0, among wordsIn(). */
  readonly word: number;
  readonly means: Meaning;
}

export interface Word extends Span {
  readonly text: string;
}

const WORDS_MAX = 80;
const CORRECTIONS_MAX = 200;
const WORD = new RegExp(
  String.raw`(?=\[(?:&?\{|\]|\d+[:,]|\d+ \d))${LIST}|(?:(?<!\w)-)?\d+(?:[.:/]\d+){2,}|(?:(?<!\w)-)?\d+|\bS\d+|[\p{L}_]+`,
  'gu',
);
const VARYING = new RegExp(String.raw`^(?:[-\d[]|S\d|(?:${ROLE}|[LCF])$)`, 'i');

export function wordsIn(line: string): Word[] {
  const words: Word[] = [];
  for (const { 0: text, index } of line.matchAll(WORD)) {
    if (words.push({ text, from: index, to: index + text.length }) === WORDS_MAX) break;
  }
  return words;
}

export function kindOf(words: readonly Word[]): string {
  return words.map(({ text }) => (VARYING.test(text) ? '#' : text)).join(' ');
}

export function correctedParts(line: string, corrections: readonly Correction[]): Part[] {
  if (corrections.length === 0) return partsOf(line);
  const words = wordsIn(line);
  const kind = kindOf(words);
  return corrections
    .filter(one => one.kind === kind && one.word in words)
    .reduce((parts, { word, means }) => corrected(parts, words[word]!, means), partsOf(line));
}

function corrected(parts: readonly Part[], word: Word, means: Meaning): Part[] {
  const rest = parts.filter(part => !overlap(part, word));
  if (means === 'nothing') return rest;
  const field = FIELDS.find(name => name === means);
  const part: Part = { ...word, field: field ?? 'role', value: field ? word.text : means };
  return [...rest.filter(other => other.field !== part.field), part];
}

/** Of a link, which may have been changed. */
export function checkedCorrections(value: unknown): Correction[] {
  const fits = (one: Partial<Correction> | null): boolean =>
    typeof one?.kind === 'string' && Number.isInteger(one.word) && MEANINGS.includes(one.means!);
  return Array.isArray(value) ? value.filter(fits).slice(0, CORRECTIONS_MAX) : [];
}
