// The last known address of each member. A member that has moved reports its new address in each handshake, and is
// dialed there before the leader has written it into the address book.

import type { NodeId } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import type { MemberRecord } from './address-book.ts';
import { type Context, idsOf } from './context.ts';

const SEARCH_EVERY_MS = 1000;

export class LastAddresses {
  readonly #node: Context;
  readonly #moved = new Map<NodeId, MemberRecord>();
  /** New addresses of members that are still connected at their old ones. */
  readonly #claims = new Map<NodeId, MemberRecord>();
  #searchedAt = Number.NEGATIVE_INFINITY;

  constructor(node: Context) {
    this.#node = node;
  }

  /** @param report A node that is catching up dials the members in this handshake, not those in its own log. */
  recordHandshake(
    member: NodeId,
    { birth, address }: Introduction,
    report: Introduction | null,
  ): void {
    const reported = report?.members.find(known => known.id === member && known.birth !== 0);
    const listed = [this.#node.book.newest.members.get(member) ?? [], reported ?? []].flat();
    if (listed.every(known => known.address === address)) this.#moved.delete(member);
    else if (listed.some(known => known.birth === birth)) {
      // While the old link is up, the new address may belong to a duplicate process.
      const target = this.#node.isConnected(member) ? this.#claims : this.#moved;
      target.set(member, { birth, address });
    }
  }

  /** Accepts the new addresses of members whose old links have gone down; true if there were any. */
  acceptClaims(): boolean {
    const due = [...this.#claims].filter(([member]) => !this.#node.isConnected(member));
    for (const [member, claim] of due) {
      this.#claims.delete(member);
      this.#moved.set(member, claim);
    }
    return due.length > 0;
  }

  /** The current address of a member whose record in the address book is `known`. */
  currentRecord(member: NodeId, known: MemberRecord): MemberRecord {
    if (member === this.#node.settings.id) return { ...known, address: this.#node.ownAddress };
    const moved = this.#moved.get(member);
    // A new replica with this id does not inherit the old replica's address.
    return moved?.birth === known.birth ? moved : known;
  }

  /** Empty when unknown. A cluster of the first release has its addresses in the settings only. */
  toDial(member: NodeId, known: MemberRecord): string {
    return this.currentRecord(member, known).address || (this.#node.addressesOf(member)[0] ?? '');
  }

  /** Probes the configured peer addresses while a member is unreachable: it may be at any of them. */
  searchForMissing(): void {
    const node = this.#node;
    const { now, links } = node.facts;
    if (now - this.#searchedAt < SEARCH_EVERY_MS || !this.#isAnyMissing()) return;
    this.#searchedAt = now;
    const dialed = links.map(({ address }) => address);
    const known = new Set([node.ownAddress, ...dialed]);
    for (const peer of node.settings.peers) if (!known.has(peer.address)) node.probe(peer);
    // A wiped member refuses its link, and can't ask to rejoin if the leader has moved.
    if (node.facts.isLeader)
      for (const link of links) if (link.state === 'refused') node.probe(link);
    // Two members whose disks were swapped each dial their own address. A third member has the new addresses.
    if (!dialed.includes(node.ownAddress)) return;
    for (const link of links) if (link.state === 'connected') node.probe(link);
  }

  #isAnyMissing(): boolean {
    const { book, facts, settings } = this.#node;
    // A member whose address is unknown has no link.
    const all = [...book.newest.members.keys(), ...idsOf(facts.links)];
    return all.some(id => id !== settings.id && !this.#node.isConnected(id));
  }
}
