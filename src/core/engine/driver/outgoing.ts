// The messages that a node sends in a turn. They are gathered here and leave together at its end.

import type { Message } from '../raft/messages.ts';
import type { NodeId } from '../raft/types.ts';
import type { Transport } from '../wire/transport.ts';
import type { Backpressure } from './backpressure.ts';
import { SentReceipts } from './sent-receipts.ts';

/** Gathers the messages of a turn, and sends them together at its end. */
export class Outgoing {
  readonly #transport: Transport;
  readonly #backpressure: Backpressure;
  readonly #receipts = new SentReceipts();
  #messages: Message[] = [];

  constructor(transport: Transport, backpressure: Backpressure) {
    this.#transport = transport;
    this.#backpressure = backpressure;
  }

  get isEmpty(): boolean {
    return this.#messages.length === 0;
  }

  add(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    this.#receipts.record(messages);
    const backpressure = this.#backpressure;
    if (backpressure.isActive) this.#messages.push(...messages.map(m => backpressure.capAck(m)));
    else if (this.#messages.length === 0) this.#messages = messages.slice();
    else for (let i = 0; i < messages.length; i++) this.#messages.push(messages[i]!);
  }

  /** Repeats the latest receipts to a peer whose link has come back: it may have lost them. */
  repeatReceipts(peer: NodeId): void {
    this.#messages.push(...this.#receipts.latestFor(peer));
  }

  send(): void {
    if (this.#messages.length === 0) return;
    const messages = this.#messages;
    this.#messages = [];
    this.#transport.send(messages);
  }

  drop(): void {
    this.#messages = [];
  }
}
