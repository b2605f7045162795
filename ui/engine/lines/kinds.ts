// One example of each kind of line in a log, for the page to show how it was read.

import { kindOf, wordsIn } from './corrections.ts';

export interface Example {
  readonly line: number;
  readonly text: string;
}

const KINDS_MAX = 60;
const LENGTH_MAX = 2_000;

export class Kinds {
  readonly #first = new Map<string, Example>();

  get examples(): Example[] {
    return [...this.#first.values()];
  }

  add(example: Example): void {
    const { text } = example;
    if (this.#first.size === KINDS_MAX || text.length > LENGTH_MAX || !/\d/.test(text)) return;
    const kind = kindOf(wordsIn(text));
    if (!this.#first.has(kind)) this.#first.set(kind, example);
  }
}
