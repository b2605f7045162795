// Backpressure. A node whose state machine is slow or stuck holds committed but unapplied entries in memory. Past a
// limit it acknowledges nothing new, so that the leader stops sending once its window is full, and it refuses forwarded
// proposals. Otherwise it remains a normal member: it follows the leader, confirms reads and votes.

import type { Message } from '../raft/messages.ts';
import type { LogIndex, Term } from '../raft/types.ts';

/** Holds back acknowledgements and refuses forwarded proposals while too many committed entries wait to be applied. */
export class Backpressure {
  /** Nothing after this index is acknowledged; null while there is no backpressure. */
  #limit: LogIndex | null = null;

  get isActive(): boolean {
    return this.#limit !== null;
  }

  /** @param share The backlog as a share of its limit. Backpressure starts above 1, and ends below a half. */
  measure(share: number, lastIndex: () => LogIndex): void {
    if (this.#limit === null) {
      if (share > 1) this.#limit = lastIndex();
    } else if (share < 0.5) this.#limit = null;
  }

  /** Caps an outgoing ack at the backpressure limit. Later entries are acknowledged when the backlog drains. */
  capAck(message: Message): Message {
    const limit = this.#limit;
    if (limit === null || message.kind !== 'appendAccepted' || message.match <= limit) {
      return message;
    }
    return { ...message, match: limit };
  }

  /** The refusal of a forwarded batch during backpressure; null for all other messages. */
  refusal(message: Message, term: Term): Message | null {
    if (this.#limit === null || message.kind !== 'forward') return null;
    const { from, to, batch } = message;
    const nowhere = { term: 0, index: 0 };
    const envelope = { from: to, to: from, term };
    return { kind: 'forwardReceipt', ...envelope, batch, first: nowhere, refusal: 'overloaded' };
  }
}
