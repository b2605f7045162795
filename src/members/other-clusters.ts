// Detects a split brain from handshakes: nodes that ought to be members of this cluster, but belong to another.

import type { NodeId } from '../raft/types.ts';
import type { Introduction } from '../wire/introduction.ts';
import { knownMembers } from './address-book.ts';
import type { Context } from './context.ts';
import type { Alarm, WaitReason } from './notices.ts';

/** Such nodes are dialed or probed about once a second, so after this much silence one is gone. */
const EXPIRY_MS = 10_000;
const PROBE_EVERY_MS = 2000;
const NODES_MAX = 64;

export class OtherClusters {
  readonly #node: Context;
  /** By address. */
  readonly #seen = new Map<string, { readonly at: number; readonly isLed: boolean }>();
  #probeAt = Number.NEGATIVE_INFINITY;

  constructor(node: Context) {
    this.#node = node;
  }

  get alarms(): Alarm[] {
    return this.#seen.size === 0
      ? []
      : [{ code: 'membersElsewhere', addresses: [...this.#seen.keys()].sort() }];
  }

  /** Set if most declared members work in another cluster. One without a leader accepts no writes, and does not count. */
  get wait(): WaitReason | null {
    if (this.#seen.size === 0) return null;
    const { peers, declares = peers.map(({ address }) => address) } = this.#node.settings;
    const addresses = declares.filter(address => this.#seen.get(address)?.isLed);
    return 2 * addresses.length > declares.length ? { code: 'membersElsewhere', addresses } : null;
  }

  /** The node is empty, or in this cluster. */
  forget({ address }: Introduction): void {
    this.#seen.delete(address);
  }

  record(peer: NodeId, theirs: Introduction, mayReplaceIt: boolean): void {
    const { book, settings, facts, ownAddress } = this.#node;
    if (!settings.confirmsRemoval || !this.#node.isListedIn(book.newest)) return;
    // A new member of a recovered cluster presents the old cluster until it has caught up.
    if (book.newest.members.get(peer)?.birth === theirs.birth && !theirs.isLed) return;
    const { address, isLed } = theirs;
    const isExpectedHere =
      settings.declares?.includes(address) ||
      knownMembers(book.newest).some(known => known.address === address);
    const isExpectedThere = theirs.members.some(
      known => known.address === ownAddress && known.birth !== 0,
    );
    const hasRoom = this.#seen.has(address) || this.#seen.size < NODES_MAX;
    if ((isExpectedHere || isExpectedThere) && hasRoom)
      this.#seen.set(address, { at: facts.now, isLed });
    if (isExpectedThere && !mayReplaceIt && this.#repeatsRecoveryOf(peer, theirs))
      this.#node.emit({ kind: 'recoveredAgain', peer });
  }

  /** No link leads to a declared address that is no member, so it is probed. */
  tick(): void {
    const node = this.#node;
    const { now, links } = node.facts;
    for (const [address, { at }] of this.#seen)
      if (now - at >= EXPIRY_MS) this.#seen.delete(address);
    if (node.settings.declares === undefined || now < this.#probeAt) return;
    this.#probeAt = now + PROBE_EVERY_MS;
    for (const peer of node.settings.peers) {
      if (peer.address !== node.ownAddress && links.every(link => link.address !== peer.address))
        node.probe(peer);
    }
  }

  /** Whether this node is alone on an old copy of a replica from which the peer's cluster was recovered before. */
  #repeatsRecoveryOf(peer: NodeId, theirs: Introduction): boolean {
    const { book, settings } = this.#node;
    const { origin, members, predecessors } = book.newest;
    if (origin === null || predecessors === undefined || members.size > 1) return false;
    if (peer === settings.id || theirs.origin?.birth !== origin.birth) return false;
    return predecessors.every(({ cluster }) => cluster !== theirs.cluster);
  }
}
