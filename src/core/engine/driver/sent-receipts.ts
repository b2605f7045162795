// The receipts that this node has sent for proposals which followers forwarded. If a broken link loses a receipt, the
// command is applied but its caller never gets the result. So the latest receipts are repeated when the link is back,
// ahead of their entries. A follower ignores a receipt that it already has.

import type { ForwardReceipt, Message } from '../raft/messages.ts';
import type { NodeId } from '../raft/types.ts';

/** A follower gets at most one receipt a turn, so this is far more than a broken link loses. */
const KEPT_MAX = 256;

/** The latest receipts for forwarded proposals, kept so that they can be sent again after a broken link. */
export class SentReceipts {
  readonly #kept: ForwardReceipt[] = [];
  #next = 0;

  record(messages: readonly Message[]): void {
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i]!;
      if (message.kind !== 'forwardReceipt') continue;
      this.#kept[this.#next] = message;
      this.#next = (this.#next + 1) % KEPT_MAX;
    }
  }

  /** The latest receipts for this peer, the oldest first. */
  latestFor(peer: NodeId): ForwardReceipt[] {
    const inOrder = [...this.#kept.slice(this.#next), ...this.#kept.slice(0, this.#next)];
    return inOrder.filter(receipt => receipt.to === peer);
  }
}
