// Advice for an operator, as data: an action with its parameters, and the condition under which it applies. The sentences
// in logs and errors are made from it, and the simulator's operator (sim/server/operator) follows the same data.

import { causesOf } from '../errors.ts';
import { CONDITIONS, type Condition } from './conditions.ts';
import { type PlainAction, plainPhrase } from './plain-actions.ts';
import { type WordedAction, wordedPhrase } from './worded-actions.ts';
import type { Wording } from './wording.ts';

/** Advice whose text needs no `Wording`. */
export type PlainAdvice = PlainAction & { readonly when?: Condition };
export type Advice = PlainAdvice | (WordedAction & { readonly when?: Condition });

/** Receives the advice of a message that is only logged. */
export type AdviceListener = (advice: readonly Advice[]) => void;

/** A message without its last full stop, and the advice that it ends with. */
export interface Explanation {
  readonly text: string;
  readonly advice: readonly Advice[];
}

type Worded = [advice: readonly PlainAdvice[]] | [advice: readonly Advice[], words: Wording];

/** Appends the advice to the description of a problem. After a description that ends with a colon, the sentence continues. */
export function explain(problem: string, ...worded: Worded): Explanation {
  let text = problem;
  for (const clause of clausesOf(', ', ...worded)) {
    const sentence = clause[0]!.toUpperCase() + clause.slice(1);
    if (text.endsWith(':')) text += ` ${clause}`;
    else text += text === '' ? sentence : `. ${sentence}`;
  }
  return { text, advice: worded[0] };
}

export function adviceText(...worded: Worded): string {
  return explain('', ...worded).text;
}

/** One clause in lower case for each piece of advice. `separator` follows a condition. */
export function clausesOf(separator: string, ...[advice, words]: Worded): string[] {
  return advice.map(one => {
    const phrase = plainPhrase(one as PlainAction) ?? wordedPhrase(one as WordedAction, words!);
    return one.when === undefined ? phrase : CONDITIONS[one.when] + separator + phrase;
  });
}

/** Kept beside the errors, because their properties are public. */
const ADVICE_OF_ERRORS = new WeakMap<Error, readonly Advice[]>();

/** Appends the advice to the error's message, and records it for adviceIn(). */
export function withAdvice<E extends Error>(error: E, ...advice: PlainAdvice[]): E {
  error.message = explain(error.message, advice).text;
  ADVICE_OF_ERRORS.set(error, advice);
  return error;
}

/** The advice that withAdvice() has added to the error or to its causes. */
export function adviceIn(error: unknown): readonly Advice[] {
  return causesOf(error).flatMap(cause => ADVICE_OF_ERRORS.get(cause) ?? []);
}
