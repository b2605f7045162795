// Detects a split brain from handshakes: nodes that ought to be members of this cluster, but belong to another, or to a
// fork of this one.

import { NO_NODE, type NodeId } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import { knownMembers } from './address-book.ts';
import type { Context } from './context.ts';
import type { Alarm, WaitReason } from './notices.ts';

/** Such nodes are dialed or probed about once a second, so after this much silence one is gone. */
const EXPIRY_MS = 10_000;
const PROBE_EVERY_MS = 2000;
/** A removed node stops, or loses its leader, well within this time. */
const FORK_MS = 10_000;
const NODES_MAX = 64;

export class OtherClusters {
  readonly #node: Context;
  /** By address. */
  readonly #seen = new Map<string, { readonly at: number; readonly isLed: boolean }>();
  /** The first and the last of the consecutive handshakes that suggest a fork, by address. */
  readonly #forks = new Map<string, { readonly since: number; readonly at: number }>();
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

  /**
   * Handles a node that is empty, or has this cluster's id. Old copies of volumes can be a quorum of an earlier
   * membership. A node that the other side refuses as removed then keeps a leader, and Raft sees no conflict without a link.
   *
   * @param removed The side that the other one refuses as removed, if any.
   */
  recordOwn(
    peer: NodeId,
    { address, isLed, cluster }: Introduction,
    removed: 'self' | 'peer' | null,
  ): void {
    const { facts, settings } = this.#node;
    const { now: at, leader } = facts;
    const keepsLeader = removed === 'peer' ? isLed : leader !== NO_NODE;
    if (cluster === 0 || !keepsLeader || this.#node.isConnected(peer)) {
      this.#forks.delete(address);
      this.#seen.delete(address);
    } else if (removed !== null && settings.confirmsRemoval) {
      const since = this.#forks.get(address)?.since ?? at;
      if (since < at || this.#forks.size < NODES_MAX) this.#forks.set(address, { since, at });
      if (at - since >= FORK_MS) this.#seen.set(address, { at, isLed });
    } else if (!this.#forks.has(address)) this.#seen.delete(address);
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
    for (const nodes of [this.#seen, this.#forks])
      for (const [address, { at }] of nodes) if (now - at >= EXPIRY_MS) nodes.delete(address);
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
