// Asks the peers who the members are now. A handshake may be old, and a peer without a leader may hold a configuration
// that is never committed, so only fresh answers of peers with a leader count.

import type { Introduction } from '../wire/introduction.ts';
import type { Context } from './context.ts';

export class Poll {
  /** The answer with the highest index since the last questions. */
  newest: Introduction | null = null;
  readonly #node: Context;

  constructor(node: Context) {
    this.#node = node;
  }

  ask(): void {
    this.newest = null;
    // The handshake comes first: it sends a copy of a member aside before peers hear of the copy's address.
    for (const link of this.#node.facts.links)
      if (link.state !== 'connecting') this.#node.ask(link);
  }

  answered(theirs: Introduction): void {
    // A peer that has just entered has index 0, and knows no members yet.
    if (theirs.isLed && theirs.index > (this.newest?.index ?? 0)) this.newest = theirs;
  }
}
