// Detects that the cluster works without this node. A removed node may never be told, or may mistake a configuration
// that was never committed for a later re-addition. So a node without a leader asks its peers whether they list it. A
// peer may lag, so its answer only leads to a log message and never stops the node.

import { NO_NODE } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import type { Context } from './context.ts';
import { MembershipPoll } from './poll.ts';

const POLL_EVERY_MS = 1000;

export class ExclusionCheck {
  /** Whether, according to the last answers, the cluster works without this replica. */
  isExcluded = false;
  /** The last of those answers. */
  answer: Introduction | null = null;
  readonly poll: MembershipPoll;
  readonly #node: Context;
  #nextPollAt: number;

  constructor(node: Context) {
    this.#node = node;
    this.poll = new MembershipPoll(node);
    this.#nextPollAt = node.facts.now + POLL_EVERY_MS;
  }

  tick(): void {
    const { leader, now } = this.#node.facts;
    if (leader !== NO_NODE) return this.#sawLeader();
    const answer = this.poll.newest;
    if (answer !== null) this.isExcluded = !this.#node.isListedBy(answer);
    this.answer = answer ?? this.answer;
    if (now < this.#nextPollAt) return;
    // A cluster that has lost its leader may drop the removal, and need this node's vote.
    if (answer === null) this.isExcluded = false;
    this.#nextPollAt = now + POLL_EVERY_MS;
    this.poll.start();
  }

  #sawLeader(): void {
    this.isExcluded = false;
    this.poll.newest = null;
    this.#nextPollAt = this.#node.facts.now + POLL_EVERY_MS;
  }
}
