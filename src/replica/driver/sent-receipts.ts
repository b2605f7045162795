// What this node has told others of the proposals that they had handed on to it. A link that breaks may take
// a receipt with it; without one the command is applied, and its caller waits in vain for the result. So once
// the link is up again, the latest ones are said again, before the entries that they speak of. Who has heard
// them already ignores them.

import type { ForwardReceipt, Message } from '../../raft/messages.ts';
import type { NodeId } from '../../raft/types.ts';

/** One a turn and follower that hands on commands: far more than a link holds that breaks. */
const KEPT_MAX = 256;

export class SentReceipts {
  readonly #kept: ForwardReceipt[] = [];
  #next = 0;

  note(messages: readonly Message[]): void {
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i]!;
      if (message.kind !== 'forwardReceipt') continue;
      this.#kept[this.#next] = message;
      this.#next = (this.#next + 1) % KEPT_MAX;
    }
  }

  /** The latest receipts for this peer, the oldest first. */
  to(peer: NodeId): ForwardReceipt[] {
    const inOrder = [...this.#kept.slice(this.#next), ...this.#kept.slice(0, this.#next)];
    return inOrder.filter(receipt => receipt.to === peer);
  }
}
