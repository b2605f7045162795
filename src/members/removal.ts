// How a node learns that it was removed: from its own log, or from a peer that turns it away. A process that was paused
// hears the oldest news first and may have been added again since, so it listens for a moment before it believes a peer.

import type { LogIndex } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import type { Context } from './context.ts';

const LISTEN_MS = 250;

type State =
  | { readonly kind: 'stays' }
  /** A peer says that the configuration at this index is without this replica. */
  | { readonly kind: 'listens'; readonly index: LogIndex }
  | { readonly kind: 'removed' };

export class Removal {
  /** The own log has listed this replica. Until then it replays configurations from before it was added. */
  wasListed = false;
  readonly #node: Context;
  #state: State = { kind: 'stays' };

  constructor(node: Context) {
    this.#node = node;
  }

  bookChanged(): void {
    this.wasListed ||= this.#node.isListedIn(this.#node.book.newest);
  }

  checkLog(): void {
    const node = this.#node;
    const isListed = node.isListedIn(node.book.committed) || node.isListedIn(node.book.newest);
    if (this.wasListed && !isListed) this.#remove('log');
  }

  heard(index: LogIndex): void {
    if (this.#state.kind !== 'stays') return;
    this.#state = { kind: 'listens', index };
    this.#node.emit({ kind: 'setTimer', timer: 'removal', ms: LISTEN_MS });
  }

  /** The time to listen is over. `reported` is the newest configuration of a peer, if the own log lacks it. */
  decide(reported: Introduction | null): void {
    if (this.#state.kind !== 'listens') return;
    if (this.#isAddedAfter(this.#state.index, reported)) this.#state = { kind: 'stays' };
    else this.#remove('peer');
  }

  #isAddedAfter(index: LogIndex, reported: Introduction | null): boolean {
    const { newest } = this.#node.book;
    if (newest.index > index && this.#node.isListedIn(newest)) return true;
    return reported !== null && reported.index > index && this.#node.isListedBy(reported);
  }

  #remove(by: 'log' | 'peer'): void {
    if (this.#state.kind !== 'removed') this.#node.emit({ kind: 'removed', by });
    this.#state = { kind: 'removed' };
  }
}
