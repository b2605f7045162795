// Kontiki's Transport on the lab's network, for one incarnation of a server. Node ids are server ids plus one.

import type { Message } from '../../src/core/engine/raft/messages.ts';
import type { NodeId } from '../../src/core/engine/raft/types.ts';
import { ByteWriter } from '../../src/core/engine/wire/bytes.ts';
import { encodeMessages } from '../../src/core/engine/wire/message.ts';
import type { PeerLink, Transport, TransportEvents } from '../../src/core/engine/wire/transport.ts';
import type { Shadow } from '../../src/verify/sim/oracles/shadow.ts';
import type { Prng } from '../../src/verify/sim/time/prng.ts';
import type { Process } from '../../src/verify/sim/time/process.ts';
import type { Network } from '../cluster/network.ts';

/** A sender learns that a peer is unreachable after a delay in this range. */
const NOTICE_MS = { min: 5, max: 5000 };
const writer = new ByteWriter();

export interface TransportParts {
  readonly network: Network;
  readonly shadow: Shadow;
  readonly random: Prng;
  /** The started transports of the cluster. */
  readonly ends: Map<NodeId, LabTransport>;
}

export class LabTransport implements Transport {
  readonly #process: Process;
  readonly #parts: TransportParts;
  /** Peers whose loss is about to be reported. */
  readonly #unreachable = new Set<NodeId>();
  #events: TransportEvents | null = null;

  constructor(process: Process, parts: TransportParts) {
    this.#process = process;
    this.#parts = parts;
  }

  async start(events: TransportEvents): Promise<void> {
    this.#events = events;
    this.#parts.ends.set(this.#process.node, this);
  }

  setPeers(): void {}

  send(messages: readonly Message[]): void {
    if (this.#events === null || this.#process.isDead) return;
    for (const message of messages) this.#send(message);
  }

  isUp(): boolean {
    return true;
  }

  links(): PeerLink[] {
    return [];
  }

  async close(): Promise<void> {
    this.#events = null;
  }

  #send(message: Message): void {
    const { network, shadow, ends } = this.#parts;
    const receiver = ends.get(message.to);
    shadow.sent(message);
    writer.reset();
    encodeMessages(writer, [message]);
    network.send({
      from: this.#process.node - 1,
      to: message.to - 1,
      kind: message.kind,
      bytes: writer.length,
      entries: message.kind === 'append' ? message.entries.length : 0,
      granted: message.kind === 'voteReply' ? message.granted : null,
      deliver: () => receiver !== undefined && !this.#process.isDead && receiver.#receive(message),
      lose: isUnreachable => {
        if (isUnreachable) this.#reportUnreachable(message.to);
      },
    });
  }

  #receive(message: Message): boolean {
    if (this.#events === null) return false;
    this.#process.enter(() => this.#events?.receive([message]), 'deliver');
    return true;
  }

  #reportUnreachable(peer: NodeId): void {
    if (this.#unreachable.has(peer)) return;
    this.#unreachable.add(peer);
    const delayMs = this.#parts.random.logUniform(NOTICE_MS.min, NOTICE_MS.max);
    this.#process.world.after(delayMs * 1000, 'notice', this.#process, () => {
      this.#unreachable.delete(peer);
      this.#events?.unreachable(peer);
    });
  }
}
