// Detects a scale-up that was given up before any of the old members got the new list. The newcomers have put that list
// in force, and are gone. An old member then restarts with the list that it always had, and that start has to count.
//
// A restart in the middle of a rollout looks the same, except that a member with the new list answers.

import type { NodeId } from '../engine/raft/types.ts';
import type { MembershipVersion } from './address-book.ts';
import type { Context } from './context.ts';
import { type ListId, listId } from './declarations.ts';

/** The time after its start in which a member has to hear from one of the newcomers. */
const SILENCE_MS = 5000;

export class AbandonedScaleUp {
  readonly #node: Context;
  readonly #decideAt: number;
  /** The list in force according to this node's disk, so it is older than this process. Null once it is known to stand. */
  #doubted: ListId | null;

  constructor(node: Context) {
    const { declared } = node.book.newest;
    this.#node = node;
    this.#decideAt = node.facts.now + SILENCE_MS;
    this.#doubted = declared === undefined ? null : listId(declared.list);
    this.tick();
  }

  get isSuspected(): boolean {
    return this.#newcomers(this.#node.book.committed).length > 0;
  }

  get isCertain(): boolean {
    return this.isSuspected && this.#node.facts.now >= this.#decideAt;
  }

  recordContact(peer: NodeId): void {
    if (this.#newcomers(this.#node.book.newest).includes(peer)) this.#doubted = null;
  }

  tick(): void {
    const { newest, committed } = this.#node.book;
    const newcomers = [...this.#newcomers(newest), ...this.#newcomers(committed)];
    if (newcomers.length === 0 || newcomers.some(id => this.#node.isConnected(id)))
      this.#doubted = null;
  }

  /** The members that run with the doubted list, provided that this node declares none of them. */
  #newcomers({ declared, members, wishes }: MembershipVersion): NodeId[] {
    const { declares } = this.#node.settings;
    if (this.#doubted === null || declared === undefined || declares === undefined) return [];
    if (listId(declared.list) !== this.#doubted || declared.overruled.includes(listId(declares)))
      return [];
    const ids = declared.started.filter(([, its]) => its === this.#doubted).map(([id]) => id);
    const isDeclared = (id: NodeId) =>
      declares.includes((members.get(id) ?? wishes.get(id))?.address ?? '');
    return ids.some(isDeclared) ? [] : ids;
  }
}
