// A node whose state machine is slow or stuck holds in memory what is committed and not applied. Past a
// bound it takes no more: it acknowledges nothing new, so that a leader stops sending once its window
// is full, and refuses proposals that are handed on to it. It stays a member in all else: it hears the
// leader, confirms reads and votes.

import type { Message } from '../../raft/messages.ts';
import type { LogIndex, Term } from '../../raft/types.ts';

export class Congestion {
  /** Nothing after this index is acknowledged; null when all is. */
  #limit: LogIndex | null = null;

  get lasts(): boolean {
    return this.#limit !== null;
  }

  /** Begins when the backlog is above the bound, and ends when it is below half of it. */
  measure(backlogBytes: number, bytesMax: number, lastIndex: () => LogIndex): void {
    if (this.#limit === null) {
      if (backlogBytes > bytesMax) this.#limit = lastIndex();
    } else if (backlogBytes < bytesMax / 2) this.#limit = null;
  }

  /**
   * The message to send in its place: an acknowledgement goes no further than the limit, for what
   * lies behind can be acknowledged later as well.
   */
  limited(message: Message): Message {
    const limit = this.#limit;
    if (limit === null || message.kind !== 'appendAccepted' || message.match <= limit) {
      return message;
    }
    return { ...message, match: limit };
  }

  /** The answer to a message that is not to be taken in; null for all others. */
  refusal(message: Message, term: Term): Message | null {
    if (this.#limit === null || message.kind !== 'forward') return null;
    const { from, to, batch } = message;
    const nowhere = { term: 0, index: 0 };
    const envelope = { from: to, to: from, term };
    return { kind: 'forwardReceipt', ...envelope, batch, first: nowhere, refusal: 'overloaded' };
  }
}
