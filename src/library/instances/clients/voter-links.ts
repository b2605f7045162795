// A client's links to the voters of its cluster. As with a guest, a new leader can then reach it at once.

import type { Clock } from '../../../core/base/clock.ts';
import type { Message } from '../../../core/engine/raft/messages.ts';
import { isVoter } from '../../../core/engine/raft/quorum.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Introduction, PeerAddress } from '../../../core/engine/wire/introduction.ts';
import { FORMATS_MIN, WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import type { GuardedTransport } from '../../../core/engine/wire/transport.ts';
import type { MembershipVersion } from '../../../core/members/address-book.ts';
import { clientAddress } from '../../../core/transport/address.ts';
import {
  decodeGuestMessage,
  encodeGuestMessage,
  type GuestLinks,
  type GuestMessage,
  isGuestMessage,
} from '../guests/messages.ts';
import { TOO_MANY_CLIENTS } from './client-links.ts';

interface VoterLinksParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly transport: GuardedTransport;
}

interface VoterEvents {
  received(from: NodeId, message: GuestMessage, data: Uint8Array): void;
  connected(peer: NodeId): void;
  unreachable(peer: NodeId): void;
}

export class VoterLinks implements GuestLinks {
  /** Messages are bound to this cluster; 0 until one is found. */
  cluster = 0;
  readonly #parts: VoterLinksParts;
  readonly #outbox: Message[] = [];
  #peers = new Map<NodeId, PeerAddress & { isFull?: boolean }>();

  constructor(parts: VoterLinksParts) {
    this.#parts = parts;
  }

  /** Whether a voter has refused this client because it has too many. */
  get isClusterFull(): boolean {
    return [...this.#peers.values()].some(({ isFull }) => isFull);
  }

  start(events: VoterEvents): Promise<void> {
    const { id, transport } = this.#parts;
    transport.guard({
      introduction: introductionOf(id),
      addressesOf: () => [],
      refusal: peer => (this.#peers.has(peer) ? null : 'unknownPeer'),
      met: (peer, _, refusal) => {
        const known = this.#peers.get(peer);
        if (known !== undefined) known.isFull = refusal === TOO_MANY_CLIENTS;
      },
    });
    const receive = (messages: readonly Message[]) => {
      for (const message of messages.filter(isGuestMessage)) {
        const content = decodeGuestMessage(this.cluster, message);
        if (content !== null) events.received(message.from, ...content);
      }
    };
    return transport.start({ ...events, receive });
  }

  /**
   * Links to the voters of the membership, and to those that probes have `reported`. A former voter stays linked while
   * it is a member, because it may still owe answers.
   */
  dial(membership: MembershipVersion, reported: readonly PeerAddress[]): void {
    const known = [...membership.members]
      .filter(([id]) => isVoter(membership.config, id) || this.#peers.has(id))
      .map(([id, { address }]) => ({ id, address }));
    const before = this.#peers;
    this.#peers = new Map(
      [...known, ...reported].map(({ id, address }) => [id, before.get(id) ?? { id, address }]),
    );
    if (before.size !== this.#peers.size || [...before.keys()].some(id => !this.#peers.has(id)))
      this.#parts.transport.setPeers([...this.#peers.values()]);
  }

  /** Queues a message. All messages of one turn of the event loop are sent together. */
  post(receivers: readonly NodeId[], message: GuestMessage, data?: Uint8Array): void {
    const { id: from, clock, transport } = this.#parts;
    if (this.#outbox.length === 0) clock.endOfTurn(() => transport.send(this.#outbox.splice(0)));
    const own: GuestMessage =
      message.kind === 'call' ? { ...message, kind: 'clientCall' } : message;
    const content = encodeGuestMessage(this.cluster, own, data);
    for (const to of receivers) this.#outbox.push({ ...content, from, to });
  }

  isUp(peer: NodeId): boolean {
    return this.#parts.transport.isUp(peer);
  }

  close(): Promise<void> {
    this.#outbox.length = 0;
    return this.#parts.transport.close();
  }
}

function introductionOf(id: NodeId): Introduction {
  return {
    address: clientAddress(id),
    cluster: 0,
    birth: 1,
    run: id,
    returns: false,
    isLed: false,
    index: 0,
    members: [],
    origin: null,
    formats: FORMATS_MIN,
    reads: WIRE_VERSION,
  };
}
