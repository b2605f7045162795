// The data shared by all states of the core: settings, address book, the facts of this step, and pending effects.

import { assert } from '../engine/raft/assert.ts';
import { NO_NODE, type NodeId } from '../engine/raft/types.ts';
import type { Introduction, PeerAddress } from '../engine/wire/introduction.ts';
import { AddressBook, listsReplica, type MembershipVersion } from './address-book.ts';
import type { Effect, Facts, Link, MembersSettings } from './io.ts';
import type { Notice } from './notices.ts';
import { PeerReleases } from './peer-releases.ts';

export class Context {
  readonly settings: MembersSettings;
  readonly book: AddressBook;
  readonly effects: Effect[] = [];
  readonly releases = new PeerReleases();
  facts: Facts = { now: 0, leader: NO_NODE, isLeader: false, links: [] };
  hasStartedWithData = false;
  /** The stored commit index, if this node has started without its state; otherwise 0. */
  lostStateIndex = 0;
  readonly #abstentions = new Set<string>();
  /** Addresses with a probe in flight. */
  readonly #probing = new Set<string>();

  constructor(settings: MembersSettings) {
    this.settings = settings;
    this.book = new AddressBook(settings.clusterId);
  }

  get ownAddress(): string {
    const { id, address } = this.settings;
    return address || (this.book.newest.members.get(id)?.address ?? '');
  }

  /**
   * The addresses of a peer in the address book and the settings. Addresses that peers report are left out: a peer
   * could claim another node's address.
   */
  addressesOf(peer: NodeId): string[] {
    const { members, wishes: pendingMembers } = this.book.newest;
    const setting = this.settings.peers.find(({ id }) => id === peer);
    const records = [members.get(peer), pendingMembers.get(peer), setting];
    return records.map(record => record?.address ?? '').filter(address => address !== '');
  }

  isListedIn(membership: MembershipVersion): boolean {
    return listsReplica(membership, this.settings.id, this.settings.birth);
  }

  isListedBy(theirs: Introduction): boolean {
    return isListedBy(theirs, this.settings);
  }

  /** The node abstains from elections while it has any reason to. */
  abstain(reason: 'recovered' | 'superseded', abstains: boolean): void {
    const before = this.#abstentions.size > 0;
    if (abstains) this.#abstentions.add(reason);
    else this.#abstentions.delete(reason);
    if (before !== this.#abstentions.size > 0) this.emit({ kind: 'abstain', abstains: !before });
  }

  isConnected(peer: NodeId): boolean {
    return isConnected(this.facts.links, peer);
  }

  emit(effect: Effect): void {
    this.effects.push(effect);
  }

  notify(notice: Notice): void {
    this.emit({ kind: 'notify', notice });
  }

  /**
   * Dials the peers and updates `facts.links` at once. Otherwise a leader would, later in this step, consider a member
   * that it has just dialed to be gone.
   */
  dial(wanted: readonly PeerAddress[]): void {
    assert(!idsOf(wanted).includes(this.settings.id), 'a node does not dial itself');
    const peers = wanted.filter(({ address }) => this.#mayContact(address));
    const { links, now } = this.facts;
    const linkTo = ({ id, address }: PeerAddress): Link =>
      links.find(link => link.id === id && link.address === address) ?? {
        id,
        address,
        state: 'connecting',
        since: now,
      };
    this.facts = { ...this.facts, links: peers.map(linkTo) };
    this.emit({ kind: 'dial', peers });
  }

  /** Probes a peer, with at most one probe in flight per address: probing a dead machine takes seconds to fail. */
  probe({ id, address }: PeerAddress): void {
    if (id === this.settings.id || this.#probing.has(address) || !this.#mayContact(address)) return;
    this.#probing.add(address);
    this.emit({ kind: 'probe', peer: { id, address } });
  }

  probeEnded({ address }: PeerAddress): void {
    this.#probing.delete(address);
  }

  /** The data of a rehearsal may list the original's members, which would take it for their cluster or its successor. */
  #mayContact(address: string): boolean {
    const { choices, peers } = this.settings;
    return choices?.isRehearsal !== true || peers.some(peer => peer.address === address);
  }
}

export function isListedBy(
  { members }: Introduction,
  { id, birth }: Pick<MembersSettings, 'id' | 'birth'>,
): boolean {
  return members.some(member => member.id === id && member.birth === birth);
}

export function isConnected(links: readonly Link[], peer: NodeId): boolean {
  return links.some(({ id, state }) => id === peer && state === 'connected');
}

export function idsOf(nodes: readonly { readonly id: NodeId }[]): NodeId[] {
  return nodes.map(({ id }) => id);
}
