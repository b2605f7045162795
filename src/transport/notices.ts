// Defers and coalesces link events. A dropped message is noticed inside send(), which must not call back into the
// driver, and a thousand drops in one turn should be one event.

import type { NodeId } from '../raft/types.ts';
import type { TransportEvents } from './transport.ts';

type News = 'connected' | 'unreachable';

export class Notices {
  readonly #schedule: (run: () => void) => void;
  readonly #events: () => TransportEvents | null;
  /** The queued events in order. Two consecutive events of one peer always differ. */
  #waiting: { readonly peer: NodeId; readonly news: News }[] = [];
  /** The last queued event of each peer. */
  readonly #last = new Map<NodeId, News>();
  readonly #tell = (): void => this.#tellAll();

  constructor(schedule: (run: () => void) => void, events: () => TransportEvents | null) {
    this.#schedule = schedule;
    this.#events = events;
  }

  add(news: News, peer: NodeId): void {
    if (this.#last.get(peer) === news) return;
    this.#last.set(peer, news);
    this.#waiting.push({ peer, news });
    if (this.#waiting.length === 1) this.#schedule(this.#tell);
  }

  #tellAll(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#last.clear();
    for (const { peer, news } of waiting) {
      const events = this.#events();
      if (news === 'connected') events?.connected?.(peer);
      else events?.unreachable(peer);
    }
  }
}
