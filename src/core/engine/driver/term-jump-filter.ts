// Ignores messages whose term is implausibly far ahead. Elections never exhaust the terms, but one message with the
// largest number would leave no term for the next election.

import type { Message } from '../raft/messages.ts';
import type { Term } from '../raft/types.ts';

/** More than a node misses in ten days with an election every second. */
const TERM_JUMP_MAX = 1_000_000;

/** Filters out messages whose term is implausibly far ahead of this node's. */
export class TermJumpFilter {
  readonly #log: (text: string) => void;
  #hasLogged = false;

  /** @param log is called for the first ignored message. */
  constructor(log: (text: string) => void) {
    this.#log = log;
  }

  /** Whether the message's term is too far ahead. A new node, at term 0, accepts any term. */
  rejects({ term, from }: Message, currentTerm: Term): boolean {
    if (term <= currentTerm + TERM_JUMP_MAX || currentTerm === 0) return false;
    const text = `a message from node ${from} has term ${term}, while this node is in term ${currentTerm}`;
    if (!this.#hasLogged)
      this.#log(`${text}: the term is implausibly high, so the message is ignored.`);
    this.#hasLogged = true;
    return true;
  }
}
