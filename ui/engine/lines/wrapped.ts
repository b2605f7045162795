// Joins the lines over which Node's console.log() spreads an object that is too long for one line.

import type { Example } from './kinds.ts';

const LINES_MAX = 2_000;
const OPENS = /^\S.* \{$/;
const FIRST_PROPERTY = /^ {2}\w+: .*[,[{]$/;
const INDENTED = /^ {2}/;
const CLOSES = /^\}/;

export class WrappedLines {
  #held: Example[] = [];

  /** Returns the lines that are complete. A joined one has the number of its first line. */
  take(next: Example): Example[] {
    const [first] = this.#held;
    if (first !== undefined && CLOSES.test(next.text)) {
      const text = [...this.flush(), next].map(one => one.text.trimStart()).join(' ');
      return [{ line: first.line, text }];
    }
    const form = this.#held.length === 1 ? FIRST_PROPERTY : INDENTED;
    const isInside = first !== undefined && form.test(next.text) && this.#held.length < LINES_MAX;
    const complete = isInside ? [] : this.flush();
    (isInside || OPENS.test(next.text) ? this.#held : complete).push(next);
    return complete;
  }

  /** Returns the lines of an object that was not closed, one by one. */
  flush(): Example[] {
    return this.#held.splice(0);
  }
}
