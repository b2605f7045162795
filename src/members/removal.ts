// How a node learns that it was removed: a leader from its own log, any other node from a peer that turns it away. A
// node that was paused gets the oldest news first and may have been added again, so it listens a moment before it ends.

import { type LogIndex, NO_NODE, type NodeId } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import type { Context } from './context.ts';

/** A leader that has applied its own removal also needs this time, to tell its followers of the commit. */
const LISTEN_MS = { log: 300, peer: 250 };

type Source = keyof typeof LISTEN_MS;

type State =
  | { readonly kind: 'stays' }
  /** The configuration at this index is without this replica. */
  | { readonly kind: 'listens'; readonly index: LogIndex; readonly by: Source }
  | { readonly kind: 'removed' };

export class Removal {
  /** The own log has listed this replica. Until then it replays configurations from before it was added. */
  wasListed = false;
  readonly #node: Context;
  #state: State = { kind: 'stays' };
  /** The last leader under which the address book changed. */
  #leader: NodeId = NO_NODE;

  constructor(node: Context) {
    this.#node = node;
  }

  get stays(): boolean {
    return this.#state.kind === 'stays';
  }

  bookChanged(): void {
    const { leader } = this.#node.facts;
    if (leader !== NO_NODE) this.#leader = leader;
    this.wasListed ||= this.#node.isListedIn(this.#node.book.newest);
  }

  /** A leader sends its log to members only, so a follower that is sent its own removal has been added again. */
  checkLog(): void {
    const node = this.#node;
    if (this.#leader !== node.settings.id) return;
    const isListed = node.isListedIn(node.book.committed) || node.isListedIn(node.book.newest);
    if (this.wasListed && !isListed) this.#listen(node.book.committed.index, 'log');
  }

  heard(index: LogIndex): void {
    if (this.stays || this.#isSecondRemoval(index)) this.#listen(index, 'peer');
  }

  /** The own log has added this replica again while it listens, and `index` is later still. */
  #isSecondRemoval(index: LogIndex): boolean {
    if (this.#state.kind !== 'listens') return false;
    return index > this.#node.book.newest.index && this.#isAddedAfter(this.#state.index, null);
  }

  /** The time to listen is over. `reported` is the newest configuration of a peer, if the own log lacks it. */
  decide(reported: Introduction | null): void {
    if (this.#state.kind !== 'listens') return;
    const { index, by } = this.#state;
    const stays = this.#isAddedAfter(index, reported);
    this.#state = { kind: stays ? 'stays' : 'removed' };
    if (!stays) this.#node.emit({ kind: 'removed', by });
  }

  #isAddedAfter(index: LogIndex, reported: Introduction | null): boolean {
    const { newest } = this.#node.book;
    if (newest.index > index && this.#node.isListedIn(newest) && !this.#hasMissed(index))
      return true;
    return reported !== null && reported.index > index && this.#node.isListedBy(reported);
  }

  /** A log that adds this replica again has its removal too. One without it holds what a deposed leader appended. */
  #hasMissed(removal: LogIndex): boolean {
    const { book, facts, settings } = this.#node;
    const follows = facts.leader !== NO_NODE && !facts.isLeader;
    return (
      !follows && book.committed.index < removal && book.alwaysLists(settings.id, settings.birth)
    );
  }

  #listen(index: LogIndex, by: Source): void {
    if (this.#state.kind === 'removed') return;
    this.#state = { kind: 'listens', index, by };
    this.#node.emit({ kind: 'setTimer', timer: 'removal', ms: LISTEN_MS[by] });
  }
}
