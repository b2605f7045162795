// Terms are numbers without an end for elections, but not for somebody who writes the last of them into a
// message: nobody could stand for the term after it. So a message whose term is too far ahead is ignored.

import type { Message } from '../../raft/messages.ts';
import type { Term } from '../../raft/types.ts';

/** Ten days of an election a second, in which a node heard nothing. */
const TERM_JUMP_MAX = 1_000_000;

export class FarTerms {
  readonly #log: (text: string) => void;
  #hasTold = false;

  /** @param log hears of the first one. */
  constructor(log: (text: string) => void) {
    this.#log = log;
  }

  /** A node without a term believes any. */
  has({ term, from }: Message, currentTerm: Term): boolean {
    if (term <= currentTerm + TERM_JUMP_MAX || currentTerm === 0) return false;
    const text = `a message in the name of node ${from} has term ${term}, and this node ${currentTerm}`;
    if (!this.#hasTold) this.#log(`${text}: it is not believed.`);
    this.#hasTold = true;
    return true;
  }
}
