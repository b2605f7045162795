// A client's copy of what the leader sends it: the membership, and the tables of locks and schedules. All of it is
// committed, so a deposed leader's updates can be stale but not wrong.

import type { Clock } from '../../../core/base/clock.ts';
import type { Driver } from '../../../core/engine/driver/driver.ts';
import { type LogIndex, NO_NODE, type NodeId, type Term } from '../../../core/engine/raft/types.ts';
import type { MembershipVersion } from '../../../core/members/address-book.ts';
import type { KeptState } from '../state/kept-state.ts';
import type { GuestLinks, LeaderUpdate, Tables } from './messages.ts';

export interface GuestParts {
  readonly clock: Clock;
  readonly links: GuestLinks;
  readonly state: KeptState;
  readonly driver: Pick<Driver, 'leader' | 'term'>;
  /** A leader that is silent for this long no longer counts as the leader. */
  readonly silentMs: number;
  membershipChanged(): void;
}

const NEVER = Number.NEGATIVE_INFINITY;

export class Guest {
  membership: MembershipVersion | null = null;
  founded: LogIndex = 0;
  term: Term = 0;
  /** The tables include this cluster's lock and schedule commands up to this index; 0 before the first full copy. */
  index: LogIndex = 0;
  readonly #parts: GuestParts;
  #leader: NodeId = NO_NODE;
  #heardAt = 0;
  #hasGap = true;
  #askedAt = NEVER;

  constructor(parts: GuestParts) {
    this.#parts = parts;
  }

  /** Whether the instance relies on the leader's updates, as it does until its first snapshot. */
  get isServed(): boolean {
    return this.index !== 0 && this.#isEmpty;
  }

  get leader(): NodeId {
    const { clock, silentMs } = this.#parts;
    return this.isServed && clock.now() - this.#heardAt < silentMs ? this.#leader : NO_NODE;
  }

  /** Sends a heartbeat to the leader. A guest that has become a learner learns of a new leader through its replica. */
  sendHeartbeat(): void {
    const { driver, links } = this.#parts;
    const leader = driver.term > this.term ? driver.leader : this.#leader;
    if (this.membership === null || !this.#isEmpty || !links.isUp(leader)) return;
    const lacksTables = this.#shouldAsk;
    if (lacksTables) this.#askedAt = this.#parts.clock.now();
    links.post([leader], { kind: 'here', pageIndex: this.membership.index, lacksTables });
  }

  update(from: NodeId, update: LeaderUpdate): void {
    if (!this.#isEmpty || update.term < this.term) return;
    if (update.term > this.term) this.#askedAt = NEVER;
    ({ term: this.term, founded: this.founded } = update);
    this.#leader = from;
    this.#heardAt = this.#parts.clock.now();
    if (update.page !== null) this.#updateMembership(update.page);
    this.#hasGap = update.after > this.index;
    if (!this.#hasGap) this.#apply(update);
    if (update.page !== null || this.#shouldAsk) this.sendHeartbeat();
  }

  tables({ index }: Tables, image: Uint8Array): void {
    if (!this.#isEmpty || this.membership === null || index <= this.index) return;
    this.index = index;
    this.#hasGap = false;
    this.#askedAt = NEVER;
    this.#parts.state.tables.loadShared(index, image);
  }

  get #isEmpty(): boolean {
    return this.#parts.state.applied.index === 0;
  }

  /** A full copy of the tables may be large, so it is not requested with every message. */
  get #shouldAsk(): boolean {
    return this.#hasGap && this.#parts.clock.now() - this.#askedAt >= this.#parts.silentMs;
  }

  #updateMembership(membership: MembershipVersion): void {
    if (membership.index <= (this.membership?.index ?? 0)) return;
    this.membership = membership;
    this.#parts.membershipChanged();
  }

  #apply({ notes }: LeaderUpdate): void {
    for (const note of notes) {
      if (note.index <= this.index) continue;
      this.index = note.index;
      this.#parts.state.tables.applyShared(note);
    }
  }
}
