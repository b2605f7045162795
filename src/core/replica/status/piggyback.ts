// Holds periodic status messages until the driver sends its next messages, which on an idle node are heartbeats or their
// answers. They then share a write, and wake no peer by themselves.

import type { Clock, Timer } from '../../base/clock.ts';
import type { Message } from '../../engine/raft/messages.ts';
import type { Transport } from '../../engine/wire/transport.ts';

/** Longer than the default heartbeat interval of nodes and instances. After this long, the messages are sent alone. */
const HOLD_MS = 300;

export class Piggyback {
  readonly #transport: Pick<Transport, 'send'>;
  readonly #clock: Clock;
  readonly #held: Message[] = [];
  #timer: Timer | null = null;

  constructor(transport: Pick<Transport, 'send'>, clock: Clock) {
    this.#transport = transport;
    this.#clock = clock;
  }

  hold(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    this.#held.push(...messages);
    this.#timer ??= this.#clock.after(HOLD_MS, () => this.send([]));
  }

  /** Sends these messages, followed by those that are held. */
  send(messages: readonly Message[]): void {
    if (this.#timer === null) return this.#transport.send(messages);
    this.stop();
    this.#transport.send([...messages, ...this.#held.splice(0)]);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}
