// The transport of an instance. It carries the replica's links and messages, and those between guests and voters.

import type { Clock } from '../../../core/base/clock.ts';
import type { Message } from '../../../core/engine/raft/messages.ts';
import { isVoter } from '../../../core/engine/raft/quorum.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Introduction, PeerAddress } from '../../../core/engine/wire/introduction.ts';
import type {
  Answer,
  Doorkeeper,
  GuardedTransport,
  PeerLink,
  TransportEvents,
} from '../../../core/engine/wire/transport.ts';
import { type MembershipVersion, membersAndGuests } from '../../../core/members/address-book.ts';
import { type InstanceStatus, promisedVoterSet, votersOf } from '../core/status.ts';
import { FirstAcknowledgement } from './first-acknowledgement.ts';
import {
  decodeGuestMessage,
  encodeGuestMessage,
  type GuestLinks,
  type GuestMessage,
  isGuestMessage,
} from './messages.ts';

export interface LinksOwner {
  readonly clock: Clock;
  card(): InstanceStatus;
  /** The newest committed configuration that the instance knows. */
  membership(): MembershipVersion;
  hasState(): boolean;
  received(from: NodeId, guestMessage: GuestMessage, data: Uint8Array): void;
  connected(peer: NodeId): void;
  unreachable(peer: NodeId): void;
}

export class SharedLinks implements GuardedTransport, GuestLinks {
  readonly #inner: GuardedTransport;
  readonly #owner: LinksOwner;
  readonly #outbox: Message[] = [];
  readonly #firstAcknowledgement: FirstAcknowledgement;
  #replicaPeers: readonly PeerAddress[] = [];
  /** Set once the replica has stopped. The inner transport then belongs to the next replica. */
  #closed: Promise<void> | null = null;

  constructor(inner: GuardedTransport, owner: LinksOwner) {
    this.#inner = inner;
    this.#owner = owner;
    this.#firstAcknowledgement = new FirstAcknowledgement(owner.clock, held => this.#sendNow(held));
  }

  start(events: TransportEvents): Promise<void> {
    const both = (event: 'connected' | 'unreachable') => (peer: NodeId) => {
      events[event]?.(peer);
      this.#owner[event](peer);
    };
    const receive = (messages: readonly Message[]) => this.#receive(messages, events);
    return this.#inner.start({
      ...events,
      receive,
      connected: both('connected'),
      unreachable: both('unreachable'),
    });
  }

  guard(keeper: Doorkeeper): void {
    this.#inner.guard({
      get introduction() {
        return keeper.introduction;
      },
      addressesOf: peer => [...keeper.addressesOf(peer), ...this.#addressOf(peer)],
      refusal: (peer, theirs) =>
        this.#acceptsLink(peer, theirs) ? null : keeper.refusal(peer, theirs),
      met: (peer, theirs, refusal) => keeper.met(peer, theirs, refusal),
    });
  }

  setPeers(peers: readonly PeerAddress[]): void {
    this.#replicaPeers = peers;
    this.redial();
  }

  /** Guests are linked to all voters, so a new leader reaches them at once. */
  redial(): void {
    if (this.#closed !== null) return;
    const membership = this.#owner.membership();
    const { id: self } = this.#owner.card();
    const voters = [...membership.members].filter(([id]) => isVoter(membership.config, id));
    const wanted = [...voters, ...(isVoter(membership.config, self) ? membership.guests : [])];
    const known = new Set([self, ...this.#replicaPeers.map(({ id }) => id)]);
    const more = wanted
      .filter(([id]) => !known.has(id))
      .map(([id, { address }]) => ({ id, address }));
    this.#inner.setPeers([...this.#replicaPeers, ...more]);
  }

  /** Queues a message. All messages of one turn of the event loop are sent together. */
  post(receivers: readonly NodeId[], guestMessage: GuestMessage, data?: Uint8Array): void {
    if (receivers.length === 0) return;
    const { id: from, promisedCluster } = this.#owner.card();
    if (this.#outbox.length === 0)
      this.#owner.clock.endOfTurn(() => this.#sendNow(this.#outbox.splice(0)));
    const content = encodeGuestMessage(promisedCluster, guestMessage, data);
    for (const to of receivers) this.#outbox.push({ ...content, from, to });
  }

  send(messages: readonly Message[]): void {
    const isHeld = this.#isNewLearner && this.#firstAcknowledgement.hold(messages);
    if (!isHeld) this.#sendNow(messages);
  }

  stateRestored(): void {
    this.#firstAcknowledgement.release();
  }

  /** The voters of a bootstrap have no state at first either, but their leader needs their answers. */
  get #isNewLearner(): boolean {
    if (this.#owner.hasState()) return false;
    const own = this.#owner.card();
    return !votersOf(promisedVoterSet(own)).some(({ id }) => id === own.id);
  }

  #sendNow(messages: readonly Message[]): void {
    if (this.#closed === null) this.#inner.send(messages);
  }

  ask(address: string, answered: (answer: Answer) => void): void {
    if (this.#closed === null) this.#inner.ask(address, answered);
  }

  isUp(peer: NodeId): boolean {
    return this.#inner.isUp(peer);
  }

  links(): PeerLink[] {
    return this.#inner.links();
  }

  close(): Promise<void> {
    this.#outbox.length = 0;
    this.#closed ??= this.#inner.close();
    this.#firstAcknowledgement.release();
    return this.#closed;
  }

  #receive(messages: readonly Message[], replica: TransportEvents): void {
    if (!messages.some(isGuestMessage)) return replica.receive(messages);
    const rest = messages.filter(message => !isGuestMessage(message));
    if (rest.length > 0) replica.receive(rest);
    for (const message of messages.filter(isGuestMessage)) {
      const content = decodeGuestMessage(this.#owner.card().promisedCluster, message);
      if (content !== null) this.#owner.received(message.from, ...content);
    }
  }

  #addressOf(peer: NodeId): string[] {
    const known = membersAndGuests(this.#owner.membership()).get(peer);
    return known === undefined ? [] : [known.address];
  }

  /**
   * Whether to accept a link. Between a member and an empty replica, the member checks the replica id (`birth`),
   * whichever side dials.
   */
  #acceptsLink(peer: NodeId, { cluster, birth, index }: Introduction): boolean {
    if (!this.#owner.hasState())
      return index !== 0 && cluster === this.#owner.card().promisedCluster;
    const { guests, members } = this.#owner.membership();
    return (guests.get(peer) ?? members.get(peer))?.birth === birth;
  }
}
