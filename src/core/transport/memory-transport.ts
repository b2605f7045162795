// One node's in-process transport: its handshakes, queues and link events.

import type { Message } from '../engine/raft/messages.ts';
import type { NodeId } from '../engine/raft/types.ts';
import { ByteWriter, WireError } from '../engine/wire/bytes.ts';
import { FRAME_HEADER_BYTES } from '../engine/wire/frame.ts';
import type { HelloRefusal, LinkPurpose } from '../engine/wire/handshake.ts';
import type { PeerAddress } from '../engine/wire/introduction.ts';
import { decodeMessages, encodeMessages } from '../engine/wire/message.ts';
import {
  type Answer,
  type Doorkeeper,
  type GuardedTransport,
  type LinkEvent,
  type LinkEventCode,
  type PeerLink,
  type PeerState,
  TransportError,
  type TransportEvents,
} from '../engine/wire/transport.ts';
import { isClientAddress } from './address.ts';
import { LinkEventQueue } from './link-event-queue.ts';
import type { MemoryNetwork, MemoryTransportOptions } from './memory.ts';
import { isSameClusterId, refusalMessage, sameIdAdvice } from './refusals.ts';

/** One node's sending direction to one peer. */
class MemoryLink {
  readonly peer: PeerAddress;
  state: PeerState = 'connecting';
  problem: string | null = 'not started';
  since: number;
  receivedMessages = 0;
  sentMessages = 0;
  droppedMessages = 0;
  readonly lanes: Readonly<Record<LinkPurpose, Message[]>> = { messages: [], snapshot: [] };

  constructor(peer: PeerAddress, since: number) {
    this.peer = peer;
    this.since = since;
  }

  /** Drops the queued messages, counts them as dropped, and returns their number. */
  discard(): number {
    const lost = this.lanes.messages.length + this.lanes.snapshot.length;
    this.lanes.messages.length = 0;
    this.lanes.snapshot.length = 0;
    this.droppedMessages += lost;
    return lost;
  }
}

export class MemoryTransport implements GuardedTransport {
  readonly nodeId: NodeId;
  readonly clusterId: number;
  readonly address: string;
  readonly #network: MemoryNetwork;
  readonly #log: ((event: LinkEvent) => void) | undefined;
  readonly #links = new Map<NodeId, MemoryLink>();
  #events: TransportEvents | null = null;
  #closed = false;
  /** A probe from before a suspension is not answered. */
  #suspensions = 0;
  readonly #eventQueue: LinkEventQueue;
  #deliveryScheduled = false;
  doorkeeper: Doorkeeper | null = null;

  constructor(network: MemoryNetwork, options: MemoryTransportOptions, address: string) {
    this.#network = network;
    this.nodeId = options.nodeId;
    this.clusterId = options.clusterId;
    this.address = address;
    this.#log = options.log;
    this.#eventQueue = new LinkEventQueue(network.options.schedule, () => this.#events);
  }

  guard(doorkeeper: Doorkeeper): void {
    this.doorkeeper = doorkeeper;
  }

  ask(address: string, answered: (answer: Answer) => void): void {
    const suspensions = this.#suspensions;
    this.#network.options.schedule(() => {
      if (!this.#closed && this.#suspensions === suspensions) answered(this.#probe(address));
    });
  }

  async start(events: TransportEvents): Promise<void> {
    if (this.#closed) throw new TransportError('CLOSED', 'the transport was closed');
    this.#events = events;
    try {
      this.#network.register(this);
    } catch (error) {
      this.#events = null;
      throw error;
    }
  }

  setPeers(peers: readonly PeerAddress[]): void {
    if (this.#closed) return;
    const wanted = new Map(peers.map(peer => [peer.id, peer]));
    for (const [id, link] of this.#links) {
      if (wanted.get(id)?.address === link.peer.address) continue;
      if (link.state === 'connected') this.#eventQueue.add('unreachable', id);
      link.discard();
      this.#links.delete(id);
    }
    for (const peer of wanted.values()) {
      if (this.#links.has(peer.id)) continue;
      this.#links.set(peer.id, new MemoryLink(peer, this.#network.options.now()));
    }
    this.#network.refresh();
  }

  send(messages: readonly Message[]): void {
    for (let i = 0; i < messages.length; i++) this.#enqueue(messages[i]!);
  }

  isUp(peer: NodeId): boolean {
    return this.#links.get(peer)?.state === 'connected';
  }

  links(): PeerLink[] {
    return [...this.#links.values()].map(link => ({
      id: link.peer.id,
      address: link.peer.address,
      state: link.state,
      problem: link.problem,
      since: link.since,
      hears: this.#network.at(link.peer.address)?.linkTo(this.nodeId)?.state === 'connected',
      roundTripMs: null,
      sentBytes: 0,
      receivedBytes: 0,
      sentMessages: link.sentMessages,
      droppedMessages: link.droppedMessages,
      queuedBytes: 0,
    }));
  }

  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    this.#events = null;
    for (const link of this.#links.values()) link.discard();
    this.#network.unregister(this);
  }

  async suspend(): Promise<void> {
    if (this.#closed) return;
    this.#suspensions += 1;
    this.#events = null;
    this.doorkeeper = null;
    this.#links.clear();
    this.#network.unregister(this, true);
  }

  linkTo(peer: NodeId): MemoryLink | undefined {
    return this.#links.get(peer);
  }

  refreshLinks(): void {
    for (const link of this.#links.values()) {
      const [state, problem] = this.#linkState(link);
      if (state === link.state && problem === link.problem) continue;
      const was = link.state;
      link.problem = problem;
      if (state !== 'connecting') this.#exchangeHandshakes(this.#network.at(link.peer.address));
      if (state === was) continue;
      link.state = state;
      link.since = this.#network.options.now();
      if (state === 'connected') this.#eventQueue.add('connected', link.peer.id);
      else this.#linkDown(link, was);
      // Do not log the refusal `undecided`: a node without data logs what it is waiting for itself.
      const shouldLog = problem !== refusalMessage('undecided', link.peer.id, this.nodeId);
      if (state === 'refused' && shouldLog)
        this.#report('PEER_REFUSED', link.peer.id, problem ?? '');
    }
  }

  scheduleDelivery(): void {
    if (this.#deliveryScheduled || this.#events === null) return;
    this.#deliveryScheduled = true;
    this.#network.options.schedule(() => this.#deliver());
  }

  #linkDown(link: MemoryLink, was: PeerState): void {
    link.discard();
    if (was === 'connected') this.#eventQueue.add('unreachable', link.peer.id);
  }

  /** Simulates the handshake, with the same checks in the same order as on a TCP link. */
  #linkState(link: MemoryLink): [PeerState, string | null] {
    const { id, address } = link.peer;
    const other = this.#network.at(address);
    if (other === undefined) return ['connecting', `nobody listens at ${address}`];
    if (this.#network.isCut(this.nodeId, id)) return ['connecting', 'the link is cut'];
    if (other === this) return ['refused', `${address} is this node itself`];
    const foreign = this.#otherClusterProblem(other);
    if (foreign !== null) return ['refused', foreign];
    if (other.nodeId !== id)
      return ['refused', `${address} is node ${other.nodeId}, not node ${id}`];
    const refusal = other.refusalOf(this) ?? this.#ownRefusal(other);
    if (refusal === null) return ['connected', null];
    return ['refused', refusalMessage(refusal, id, this.nodeId)];
  }

  /** The reason why this node, as the accepting side, refuses the dialer; null if it accepts it. */
  refusalOf(dialer: MemoryTransport): HelloRefusal | null {
    if (this.doorkeeper !== null && dialer.doorkeeper !== null) {
      const refusal = this.doorkeeper.refusal(dialer.nodeId, dialer.doorkeeper.introduction);
      return refusal ?? (this.#hasDuplicate(dialer) ? 'twin' : null);
    }
    return this.linkTo(dialer.nodeId) === undefined ? 'unknownPeer' : null;
  }

  /** Another process with the same id is connected. */
  #hasDuplicate(dialer: MemoryTransport): boolean {
    for (const other of this.#network.started()) {
      const isDuplicate = other !== dialer && other.nodeId === dialer.nodeId;
      if (isDuplicate && other.linkTo(this.nodeId)?.state === 'connected') return true;
    }
    return false;
  }

  #ownRefusal({ nodeId, doorkeeper }: MemoryTransport): HelloRefusal | null {
    if (this.doorkeeper === null || doorkeeper === null) return null;
    return this.doorkeeper.refusal(nodeId, doorkeeper.introduction);
  }

  /** A message if the other node belongs to another cluster; null if it belongs to this one. */
  #otherClusterProblem(other: MemoryTransport): string | null {
    const mine = this.doorkeeper?.introduction.cluster ?? 0;
    const theirs = other.doorkeeper?.introduction.cluster ?? 0;
    const isSame =
      mine !== 0 && theirs !== 0
        ? mine === theirs
        : isSameClusterId(other.clusterId, this.clusterId);
    if (isSame) return null;
    const names = `cluster ${other.clusterId}, this node to cluster ${this.clusterId}`;
    return `${other.address} belongs to ${names}${sameIdAdvice(other.clusterId, this.clusterId)}`;
  }

  /** Whether to pass on the other node's handshake. Two existing clusters do: one may be recovered from the other. */
  #mayExchangeHandshakes(other: MemoryTransport): boolean {
    const areFounded = [this, other].every(({ doorkeeper }) => {
      return (doorkeeper?.introduction.cluster ?? 0) !== 0;
    });
    return areFounded || this.#otherClusterProblem(other) === null;
  }

  /** Delivers each side's handshake to the other, whether or not the link is accepted. */
  #exchangeHandshakes(other: MemoryTransport | undefined): void {
    if (other === undefined || other === this || !this.#mayExchangeHandshakes(other)) return;
    this.#network.options.schedule(() => {
      if (this.#closed || other.#closed) return;
      if (this.doorkeeper === null || other.doorkeeper === null) return;
      const refusal = other.refusalOf(this);
      // Ignore the handshake of a duplicate process: its address must not be mistaken for the member's.
      if (refusal !== 'twin') {
        other.doorkeeper.met(this.nodeId, this.doorkeeper.introduction, null);
      }
      this.doorkeeper.met(other.nodeId, other.doorkeeper.introduction, refusal);
    });
  }

  #probe(address: string): Answer {
    const other = this.#network.at(address);
    if (other === undefined) {
      return this.#network.isInUse(address)
        ? { problem: 'it closed the connection', isThere: true }
        : { problem: `nobody listens at ${address}`, isRefused: true };
    }
    const isCut =
      this.#network.isCut(this.nodeId, other.nodeId) ||
      this.#network.isCut(other.nodeId, this.nodeId);
    if (isCut) return { problem: 'the link is cut' };
    const foreign = this.#otherClusterProblem(other);
    const isAnonymous = other === this || isClientAddress(this.address);
    if (!isAnonymous && this.doorkeeper !== null && this.#mayExchangeHandshakes(other)) {
      other.doorkeeper?.met(this.nodeId, this.doorkeeper.introduction, null);
    }
    if (foreign !== null) {
      if (this.#mayExchangeHandshakes(other)) this.#reportOtherCluster(other);
      return { problem: foreign, isThere: true, isOtherCluster: true };
    }
    if (other.doorkeeper === null) return { problem: 'it does not identify itself', isThere: true };
    const { introduction } = other.doorkeeper;
    return { node: other.nodeId, clusterId: other.clusterId, introduction, problem: null };
  }

  #reportOtherCluster({ nodeId, doorkeeper }: MemoryTransport): void {
    if (doorkeeper !== null) this.doorkeeper?.met(nodeId, doorkeeper.introduction, 'cluster');
  }

  #enqueue(message: Message): void {
    const link = this.#links.get(message.to);
    if (link === undefined) return;
    const queue = link.lanes[message.kind === 'snapshot' ? 'snapshot' : 'messages'];
    const target = this.#network.at(link.peer.address);
    const full = queue.length >= this.#network.options.queueMessagesMax;
    if (link.state !== 'connected' || target === undefined || full) {
      if (full) this.#report('QUEUE_FULL', link.peer.id, 'the queue to the peer is full');
      this.#drop(link);
      return;
    }
    const copy = this.#copy(message);
    if (copy === null) {
      this.#drop(link);
      return;
    }
    queue.push(copy);
    link.sentMessages += 1;
    target.scheduleDelivery();
  }

  #copy(message: Message): Message | null {
    if (!this.#network.options.encode) return message;
    try {
      return copyThroughCodec(message);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.#report('WIRE_ERROR', message.to, error.message);
      return null;
    }
  }

  #drop(link: MemoryLink): void {
    link.droppedMessages += 1;
    this.#eventQueue.add('unreachable', link.peer.id);
  }

  #deliver(): void {
    this.#deliveryScheduled = false;
    for (const from of [...this.#network.started()]) {
      const link = from.linkTo(this.nodeId);
      if (link === undefined || link.peer.address !== this.address) continue;
      this.#deliverLane(from, link, 'messages');
      this.#deliverLane(from, link, 'snapshot');
    }
  }

  #deliverLane(from: MemoryTransport, link: MemoryLink, lane: LinkPurpose): void {
    const queue = link.lanes[lane];
    if (queue.length === 0 || this.#network.isStalled(from.nodeId, this.nodeId, lane)) return;
    const messages = queue.splice(0);
    const foreign = messages.findIndex(m => m.from !== from.nodeId);
    if (foreign !== -1) {
      const said = `from node ${messages[foreign]!.from} to node ${this.nodeId}`;
      this.#report('WIRE_ERROR', from.nodeId, `node ${from.nodeId} sent a message ${said}`);
      from.#reset(link, messages.length - foreign);
      messages.length = foreign;
    }
    if (messages.length > 0) this.#events?.receive(messages);
  }

  /** Simulates a connection that the peer closed: queued messages are lost, and the link reconnects. */
  #reset(link: MemoryLink, lost: number): void {
    link.droppedMessages += lost;
    link.discard();
    this.#eventQueue.add('unreachable', link.peer.id);
    this.#eventQueue.add('connected', link.peer.id);
  }

  #report(code: LinkEventCode, peer: NodeId, message: string): void {
    this.#log?.({ code, peer, message: `${code} ${message}` });
  }
}

function copyThroughCodec(message: Message): Message {
  const writer = new ByteWriter();
  encodeMessages(writer, [message]);
  return decodeMessages(writer.view().subarray(FRAME_HEADER_BYTES))[0]!;
}
