// The simulated network and its faults. By default a link behaves like TCP: ordered, without duplicates, and sometimes
// losing everything in flight. Duplicates, reordering and corruption go beyond TCP, and must be survived too.

import { Slab } from '../../../core/base/slab.ts';
import type { Message } from '../../../core/engine/raft/messages.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { ByteWriter, WireError } from '../../../core/engine/wire/bytes.ts';
import { FrameSplitter } from '../../../core/engine/wire/frame.ts';
import { decodeMessages, encodeMessages, WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import type { Transport } from '../../../core/engine/wire/transport.ts';
import { messageBytes } from '../../../core/transport/message-size.ts';
import { mix32, type Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import type { World } from '../time/world.ts';
import type { Plan } from '../types.ts';
import { CrashHints } from './crash-hints.ts';
import { SimTransport } from './sim-transport.ts';

/** How all links behave now. */
export interface NetworkBehaviour extends Pick<Plan, 'crashHints' | 'noRefusals' | 'singleFault'> {
  /** Mean of the one-way delay, with a heavy tail. */
  delayUs: number;
  /** Bandwidth of each lane of a link, in bytes per millisecond; 0 for unlimited. */
  bytesPerMs: number;
  lossRate: number;
  duplicateRate: number;
  reorderRate: number;
  corruptRate: number;
  /** Messages in flight or held on one link; more are dropped. */
  queueMessagesMax: number;
  /** What was sent to a dead incarnation reaches the next one. */
  holdsOverRestart: boolean;
  /** If false, forwarded membership change requests are dropped. */
  takesChanges: boolean;
  encode: boolean;
}

export interface NetworkObserver {
  /** Every message that leaves a node, before anything happens to it. */
  sent(message: Message, process: Process): void;
  happened(what: 'loss' | 'duplicate' | 'reorder' | 'corrupt' | 'held' | 'narrow'): void;
  /** Called if a corrupted frame was accepted. */
  corruptionUnnoticed(message: Message): void;
}

/** How long a sender takes to notice that a link is gone. */
const NOTICE_US = 20_000;
/** During a long transmission, both ends get a progress notice at this interval. */
const PROGRESS_US = 100_000;

class Link {
  readonly from: NodeId;
  readonly to: NodeId;
  /** The link's own random stream, so that a message more on one link changes no draw of another. */
  readonly chance: Prng;
  cut = false;
  clogged = false;
  /** Messages that were sent while the link was clogged; they come all at once when it is free again. */
  held: Message[][] = [];
  inFlight = 0;
  /** Counts resets: what was sent before the last one does not arrive. */
  connection = 0;
  /** The arrival times of the last message and the last snapshot chunk, which later ones must not precede. */
  readonly lastArrival = { messages: 0, snapshot: 0 };
  /** The times until which each lane is busy with earlier messages. */
  readonly busyUntil = { messages: 0, snapshot: 0 };

  constructor(from: NodeId, to: NodeId, chance: Prng) {
    this.from = from;
    this.to = to;
    this.chance = chance;
  }
}

export class SimNetwork {
  readonly behaviour: NetworkBehaviour;
  delivered = 0;
  /** When each message was sent, for drawing it; null unless asked for. */
  departures: WeakMap<Message, number> | null = null;
  readonly #world: World;
  readonly #chance: Prng;
  readonly #watch: NetworkObserver;
  readonly #transports = new Map<NodeId, SimTransport>();
  readonly #links = new Map<number, Link>();
  readonly #hints: CrashHints | null = null;
  readonly #writer = new ByteWriter();
  /** Buffers for encoded frames. Taking a view of a small array would make V8 move that array off its heap first. */
  readonly #slab = new Slab();

  constructor(world: World, chance: Prng, behaviour: NetworkBehaviour, watch: NetworkObserver) {
    this.#world = world;
    this.#chance = chance;
    this.behaviour = behaviour;
    this.#watch = watch;
    if (!behaviour.crashHints) return;
    this.#hints = new CrashHints({
      world,
      chance: chance.substream('hints'),
      hint: behaviour.noRefusals ? 'closed' : 'gone',
      areReliable: behaviour.singleFault === true,
      transports: this.#transports,
      isCut: (from, to) => this.isCut(from, to),
    });
  }

  transport(process: Process): Transport {
    return new SimTransport(this, process);
  }

  cut(from: NodeId, to: NodeId): void {
    this.#link(from, to).cut = true;
    this.#hints?.interrupted(from, to);
  }

  heal(from: NodeId, to: NodeId): void {
    this.#link(from, to).cut = false;
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.#link(from, to).cut;
  }

  healAll(): void {
    for (const link of this.#links.values()) {
      link.cut = false;
      this.unclog(link.from, link.to);
    }
  }

  clog(from: NodeId, to: NodeId): void {
    this.#link(from, to).clogged = true;
  }

  unclog(from: NodeId, to: NodeId): void {
    const link = this.#link(from, to);
    link.clogged = false;
    const { held } = link;
    link.held = [];
    for (const messages of held) {
      link.inFlight -= messages.length;
      this.#dispatch(link, messages);
    }
  }

  /** Resets the connections between two nodes. Messages in flight are lost, and their senders are notified. */
  reset(a: NodeId, b: NodeId): void {
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      const link = this.#link(from, to);
      link.connection += 1;
      this.#hints?.interrupted(from, to);
      // A new connection waits for nothing that the old one carried.
      Object.assign(link.lastArrival, { messages: 0, snapshot: 0 });
      Object.assign(link.busyUntil, { messages: 0, snapshot: 0 });
      if (link.inFlight > 0) this.#transports.get(from)?.noticeLoss(to, NOTICE_US);
    }
  }

  /**
   * Whether a message in flight needs at least `us` more to arrive. Arrival times are not tracked while messages are
   * reordered.
   */
  isSlow(us: number): boolean {
    for (const { lastArrival } of this.#links.values()) {
      if (lastArrival.messages - this.#world.now > us) return true;
    }
    return false;
  }

  /** For SimTransport only. */
  register(transport: SimTransport): void {
    this.#transports.set(transport.process.node, transport);
    this.#hints?.started(transport.process);
  }

  /** For SimTransport only. */
  unregister(transport: SimTransport): void {
    const { node } = transport.process;
    if (this.#transports.get(node) !== transport) return;
    this.#transports.delete(node);
    this.#hints?.ended(transport.process);
  }

  /** For SimTransport only: messages of one turn to one peer. */
  send(sender: SimTransport, to: NodeId, messages: Message[]): void {
    const { process } = sender;
    const link = this.#link(process.node, to);
    this.departures?.set(messages[0]!, this.#world.now);
    for (let i = 0; i < messages.length; i++) {
      this.#watch.sent(messages[i]!, process);
      this.#world.digest(digestOf(messages[i]!));
    }
    const { queueMessagesMax, lossRate } = this.behaviour;
    if (link.cut || link.inFlight + messages.length > queueMessagesMax) {
      sender.noticeLoss(to, NOTICE_US + link.chance.below(NOTICE_US));
      return;
    }
    if (lossRate > 0 && link.chance.chance(lossRate)) {
      this.#watch.happened('loss');
      // A sender notices a broken stream, but not always a message dropped from a full queue.
      if (link.chance.chance(0.5)) sender.noticeLoss(to, NOTICE_US);
      return;
    }
    this.#dispatch(link, messages);
  }

  /** Delivers a copy of a message that was sent earlier. */
  repeat(message: Message): void {
    this.#dispatch(this.#link(message.from, message.to), [message]);
  }

  #dispatch(link: Link, messages: Message[]): void {
    link.inFlight += messages.length;
    if (link.clogged) {
      link.held.push(messages);
      return;
    }
    const { behaviour } = this;
    const { chance } = link;
    const world = this.#world;
    const lane = messages[0]!.kind === 'snapshot' ? 'snapshot' : 'messages';
    const leftAt = behaviour.bytesPerMs === 0 ? world.now : this.#transmit(link, lane, messages);
    let arrival = leftAt + Math.round(chance.heavyTail(behaviour.delayUs));
    if (behaviour.reorderRate > 0 && chance.chance(behaviour.reorderRate)) {
      this.#watch.happened('reorder');
      arrival += Math.round(chance.heavyTail(4 * behaviour.delayUs));
    } else if (behaviour.reorderRate === 0) {
      arrival = Math.max(arrival, link.lastArrival[lane]);
      link.lastArrival[lane] = arrival;
    }
    const receiver = this.#transports.get(link.to);
    const received = behaviour.encode ? this.#throughWire(link, messages) : messages;
    if (this.departures !== null) this.#noteDeparture(messages[0]!, received ?? []);
    const { connection } = link;
    world.after(arrival - world.now, 'deliver', null, () => {
      link.inFlight -= messages.length;
      if (received !== null && link.connection === connection) {
        this.#arrive(link, received, receiver);
      }
    });
    if (
      behaviour.duplicateRate > 0 &&
      received !== null &&
      chance.chance(behaviour.duplicateRate)
    ) {
      const later = arrival - world.now + chance.heavyTail(10 * behaviour.delayUs);
      const again = received.filter(isRepeatable);
      if (again.length === 0) return;
      this.#watch.happened('duplicate');
      world.after(later, 'deliver', null, () => this.#arrive(link, again, receiver));
    }
  }

  /** Records the send time for each decoded message, because decoding creates new objects. */
  #noteDeparture(first: Message, received: readonly Message[]): void {
    const sentAt = this.departures!.get(first)!;
    for (const message of received) this.departures!.set(message, sentAt);
  }

  /** Returns the time at which the last byte leaves the sender. Later messages queue behind it. */
  #transmit(link: Link, lane: 'messages' | 'snapshot', messages: readonly Message[]): number {
    const world = this.#world;
    const from = Math.max(world.now, link.busyUntil[lane]);
    const bytes = messages.reduce((sum, message) => sum + messageBytes(message), 0);
    const end = from + Math.round((1000 * bytes) / this.behaviour.bytesPerMs);
    link.busyUntil[lane] = end;
    if (end - from > PROGRESS_US) this.#watch.happened('narrow');
    const { connection } = link;
    for (let at = from + PROGRESS_US; at < end; at += PROGRESS_US) {
      world.after(at - world.now, 'notice', null, () => {
        if (link.cut || link.connection !== connection) return;
        this.#transports.get(link.to)?.noticeMoving(link.from);
        this.#transports.get(link.from)?.noticeMoving(link.to);
      });
    }
    return end;
  }

  #arrive(link: Link, messages: Message[], expected: SimTransport | undefined): void {
    const receiver = this.#transports.get(link.to);
    if (link.cut || receiver === undefined) return;
    if (receiver !== expected) {
      if (!this.behaviour.holdsOverRestart) return;
      this.#watch.happened('held');
    }
    const { process } = receiver;
    this.delivered += messages.length;
    if (process.admits()) this.#deliver(receiver, messages);
    else process.enter(() => this.#deliver(receiver, messages), 'deliver');
  }

  #deliver(receiver: SimTransport, messages: Message[]): void {
    const { takesChanges } = this.behaviour;
    receiver.receive(takesChanges ? messages : messages.filter(m => m.kind !== 'forwardChange'));
  }

  /** The messages as the other side decodes them; null when it had to close the connection. */
  #throughWire(link: Link, messages: Message[]): Message[] | null {
    this.#writer.reset();
    encodeMessages(this.#writer, messages, this.#versionOf(link));
    const bytes = this.#slab.take(this.#writer.length);
    bytes.set(this.#writer.view());
    const corrupt =
      this.behaviour.corruptRate > 0 && link.chance.chance(this.behaviour.corruptRate);
    if (corrupt) {
      this.#watch.happened('corrupt');
      const at = link.chance.below(bytes.length);
      bytes[at] = bytes[at]! ^ (1 << link.chance.below(8));
    }
    const received: Message[] = [];
    try {
      const splitter = new FrameSplitter();
      splitter.push(bytes, body => {
        for (const message of decodeMessages(body)) received.push(message);
      });
      if (corrupt && splitter.heldBytes === 0) this.#watch.corruptionUnnoticed(messages[0]!);
    } catch (error) {
      if (!(error instanceof WireError) || !corrupt) throw error;
      this.#transports.get(link.from)?.noticeLoss(link.to, NOTICE_US);
    }
    return received.length > 0 ? received : null;
  }

  /** The highest wire version that both ends support, as a real handshake would negotiate it. */
  #versionOf({ from, to }: Link): number {
    const sender = this.#transports.get(from)?.wireVersion ?? WIRE_VERSION;
    return Math.min(sender, this.#transports.get(to)?.wireVersion ?? WIRE_VERSION);
  }

  #link(from: NodeId, to: NodeId): Link {
    const key = from * 1024 + to;
    let link = this.#links.get(key);
    if (link === undefined) {
      link = new Link(from, to, this.#chance.substream(from, to));
      this.#links.set(key, link);
    }
    return link;
  }
}

/** Raft messages may be duplicated. Forwarded client requests rely on links that never duplicate. */
function isRepeatable({ kind }: Message): boolean {
  return kind !== 'forward' && kind !== 'forwardChange';
}

const KIND_DIGESTS = new Map<string, number>();

/** Hashes the significant fields of a message. */
function digestOf(m: Message): number {
  let code = KIND_DIGESTS.get(m.kind);
  if (code === undefined) {
    code = mix32(m.kind.length, m.kind.charCodeAt(0) + 256 * m.kind.charCodeAt(m.kind.length - 1));
    KIND_DIGESTS.set(m.kind, code);
  }
  let h = mix32(code, (m.from << 20) ^ (m.to << 10) ^ m.term);
  switch (m.kind) {
    case 'append':
      h = mix32(h, m.prev.index ^ (m.entries.length << 20));
      return mix32(h, m.leaderCommit ^ (m.round << 8));
    case 'appendAccepted':
      return mix32(h, m.match ^ (m.round << 8));
    case 'appendRejected':
      return mix32(h, m.hint.index ^ (m.rejected << 10));
    case 'voteReply':
      return mix32(h, m.granted ? 1 : 2);
    case 'snapshot':
      return mix32(h, m.offset ^ m.meta.last.index);
    default:
      return h;
  }
}
