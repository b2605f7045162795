// What an instance without the state hears from the leader: who is there, and the tables of locks and schedules.
// All of it is committed, so a leader that was replaced can be late but not wrong.

import type { Clock } from '../../../base/clock.ts';
import type { Page } from '../../../members/address-book.ts';
import { type LogIndex, NO_NODE, type NodeId, type Term } from '../../../raft/types.ts';
import type { Driver } from '../../../replica/driver/driver.ts';
import type { KeptState } from '../kept-state.ts';
import type { News, Post, Tables } from './messages.ts';

export interface GuestParts {
  readonly clock: Clock;
  readonly links: Post;
  readonly state: KeptState;
  readonly driver: Pick<Driver, 'leader' | 'term'>;
  /** A leader that is silent for this long counts no more. */
  readonly silentMs: number;
  pageChanged(): void;
}

const NEVER = Number.NEGATIVE_INFINITY;

export class Guest {
  page: Page | null = null;
  founded: LogIndex = 0;
  term: Term = 0;
  /** The tables have all shared notes of this cluster up to here; 0 before their first image. */
  index: LogIndex = 0;
  readonly #parts: GuestParts;
  #leader: NodeId = NO_NODE;
  #heardAt = 0;
  #hasGap = true;
  #askedAt = NEVER;

  constructor(parts: GuestParts) {
    this.#parts = parts;
  }

  /** Whether the instance lives on the leader's news. Its first snapshot ends that. */
  get isServed(): boolean {
    return this.index !== 0 && this.#isEmpty;
  }

  get leader(): NodeId {
    const { clock, silentMs } = this.#parts;
    return this.isServed && clock.now() - this.#heardAt < silentMs ? this.#leader : NO_NODE;
  }

  /** A guest that has become a learner hears of a new leader through its replica. */
  sayHere(): void {
    const { driver, links } = this.#parts;
    const leader = driver.term > this.term ? driver.leader : this.#leader;
    if (this.page === null || !this.#isEmpty || !links.isUp(leader)) return;
    const lacksTables = this.#shouldAsk;
    if (lacksTables) this.#askedAt = this.#parts.clock.now();
    links.post([leader], { kind: 'here', pageIndex: this.page.index, lacksTables });
  }

  news(from: NodeId, news: News): void {
    if (!this.#isEmpty || news.term < this.term) return;
    if (news.term > this.term) this.#askedAt = NEVER;
    ({ term: this.term, founded: this.founded } = news);
    this.#leader = from;
    this.#heardAt = this.#parts.clock.now();
    if (news.page !== null) this.#turnTo(news.page);
    this.#hasGap = news.after > this.index;
    if (!this.#hasGap) this.#apply(news);
    if (news.page !== null || this.#shouldAsk) this.sayHere();
  }

  tables({ index }: Tables, image: Uint8Array): void {
    if (!this.#isEmpty || this.page === null || index <= this.index) return;
    this.index = index;
    this.#hasGap = false;
    this.#askedAt = NEVER;
    this.#parts.state.loadShared(index, image);
  }

  get #isEmpty(): boolean {
    return this.#parts.state.applied.index === 0;
  }

  /** An image may be large, so it is not asked for with every message. */
  get #shouldAsk(): boolean {
    return this.#hasGap && this.#parts.clock.now() - this.#askedAt >= this.#parts.silentMs;
  }

  #turnTo(page: Page): void {
    if (page.index <= (this.page?.index ?? 0)) return;
    this.page = page;
    this.#parts.pageChanged();
  }

  #apply({ notes }: News): void {
    for (const note of notes) {
      if (note.index <= this.index) continue;
      this.index = note.index;
      this.#parts.state.applyShared(note);
    }
  }
}
