// Defers and coalesces link events. A dropped message is noticed inside send(), which must not call back into the
// driver, and a thousand drops in one turn should be one event.

import type { NodeId } from '../engine/raft/types.ts';
import type { TransportEvents } from '../engine/wire/transport.ts';

type LinkChange = 'connected' | 'unreachable';

export class LinkEventQueue {
  readonly #schedule: (run: () => void) => void;
  readonly #events: () => TransportEvents | null;
  /** The queued events in order. Two consecutive events of one peer always differ. */
  #waiting: { readonly peer: NodeId; readonly change: LinkChange }[] = [];
  /** The last queued event of each peer. */
  readonly #last = new Map<NodeId, LinkChange>();
  readonly #onScheduled = (): void => this.#deliverAll();

  constructor(schedule: (run: () => void) => void, events: () => TransportEvents | null) {
    this.#schedule = schedule;
    this.#events = events;
  }

  add(change: LinkChange, peer: NodeId): void {
    if (this.#last.get(peer) === change) return;
    this.#last.set(peer, change);
    this.#waiting.push({ peer, change });
    if (this.#waiting.length === 1) this.#schedule(this.#onScheduled);
  }

  #deliverAll(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#last.clear();
    for (const { peer, change } of waiting) {
      const events = this.#events();
      if (change === 'connected') events?.connected?.(peer);
      else events?.unreachable(peer);
    }
  }
}
