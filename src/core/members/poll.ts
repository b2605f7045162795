// Polls the peers for the current membership. A handshake may be stale, and a peer without a leader may hold a
// configuration that is never committed, so only fresh answers from peers with a leader count.

import type { Introduction } from '../engine/wire/introduction.ts';
import type { Context } from './context.ts';

export class MembershipPoll {
  /** The answer with the highest index since the last round of probes. */
  newest: Introduction | null = null;
  readonly #node: Context;

  constructor(node: Context) {
    this.#node = node;
  }

  start(): void {
    this.newest = null;
    // Wait for the handshake: it fences a duplicate of a member before peers learn the duplicate's address.
    for (const link of this.#node.facts.links)
      if (link.state !== 'connecting') this.#node.probe(link);
  }

  recordAnswer(theirs: Introduction): void {
    // A peer that has just joined has index 0, and knows no members yet.
    if (theirs.isLed && theirs.index > (this.newest?.index ?? 0)) this.newest = theirs;
  }
}
