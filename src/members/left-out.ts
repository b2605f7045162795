// Detects that the cluster works without this node. A removed node may never be told, or may mistake a configuration
// that was never committed for a later re-addition. So a node without a leader asks its peers whether they list it. A
// peer may lag, so its answer only leads to a log message and never stops the node.

import { NO_NODE } from '../raft/types.ts';
import type { Context } from './context.ts';
import { Poll } from './poll.ts';

const ASK_EVERY_MS = 1000;

export class LeftOut {
  /** Whether, according to the last answers, the cluster works without this replica. */
  isSo = false;
  readonly poll: Poll;
  readonly #node: Context;
  #askAt: number;

  constructor(node: Context) {
    this.#node = node;
    this.poll = new Poll(node);
    this.#askAt = node.facts.now + ASK_EVERY_MS;
  }

  tick(): void {
    const { leader, now } = this.#node.facts;
    if (leader !== NO_NODE) return this.#sawLeader();
    const answer = this.poll.newest;
    if (answer !== null) this.isSo = !this.#node.isListedBy(answer);
    if (now < this.#askAt) return;
    // A cluster that has lost its leader may drop the removal, and need this node's vote.
    if (answer === null) this.isSo = false;
    this.#askAt = now + ASK_EVERY_MS;
    this.poll.ask();
  }

  #sawLeader(): void {
    this.isSo = false;
    this.poll.newest = null;
    this.#askAt = this.#node.facts.now + ASK_EVERY_MS;
  }
}
