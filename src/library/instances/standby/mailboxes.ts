// The calls to a store's message methods, and the loop that polls for messages or records.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import type { CheckpointStore } from '../../stores/checkpoint-options.ts';
import { StoreCalls } from '../base/store-calls.ts';
import {
  type AnswersHeader,
  type CallsHeader,
  decodeMessage,
  encodeMessage,
  type Message,
} from './messages.ts';

const BYTES_PER_MS = 1000;
/** A message takes no further items once it has this size. */
const MESSAGE_BYTES = 1024 * 1024;

export class Mailboxes {
  readonly #store: CheckpointStore;
  readonly #calls: StoreCalls;
  readonly #leaseMs: number;

  constructor(store: CheckpointStore, clock: Clock, leaseMs: number) {
    this.#store = store;
    this.#leaseMs = leaseMs;
    this.#calls = new StoreCalls(clock, leaseMs);
  }

  send(mailbox: string, message: Message<CallsHeader | AnswersHeader>): Promise<void> {
    const data = encodeMessage(message);
    const send = (signal: AbortSignal) => this.#store.sendMessage!(mailbox, data, { signal });
    return this.#calls.limited(send, data.length / BYTES_PER_MS);
  }

  /** Has more time than other calls, because the messages of a call that is given up are lost. */
  async take<Header extends CallsHeader | AnswersHeader>(
    mailbox: string,
  ): Promise<Message<Header>[]> {
    const take = (signal: AbortSignal) => this.#store.takeMessages!(mailbox, { signal });
    const messages = await this.#calls.limited(take, this.#leaseMs / 4);
    return messages.flatMap(bytes => decodeMessage<Header>(bytes) ?? []);
  }

  stop(): void {
    this.#calls.stop();
  }
}

/** Removes the items for one message from the front of the queue. */
export function takeBatch<Item extends { readonly data: Uint8Array }>(queue: Item[]): Item[] {
  let count = 0;
  for (let bytes = 0; count < queue.length && bytes < MESSAGE_BYTES; count++)
    bytes += queue[count]!.data.length + 100;
  return queue.splice(0, count);
}

/** Runs `work` one at a time, whenever a time that was asked for has come. */
export class Poller {
  readonly #clock: Clock;
  readonly #work: () => Promise<number | null>;
  #at = Number.POSITIVE_INFINITY;
  #timer: Timer | null = null;
  #running: Promise<void> | null = null;
  #isStopped = false;

  /** @param work Never rejects. Resolves to the time until its next run, or to null for none. */
  constructor(clock: Clock, work: () => Promise<number | null>) {
    this.#clock = clock;
    this.#work = work;
  }

  within(ms: number): void {
    const at = this.#clock.now() + ms;
    if (at >= this.#at) return;
    this.#at = at;
    this.#arm();
  }

  /** Runs in this turn, unless a run is in progress. */
  now(): void {
    if (this.#running !== null || this.#isStopped) return;
    this.#timer?.cancel();
    this.#run();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #arm(): void {
    if (this.#running !== null || this.#isStopped || this.#at === Number.POSITIVE_INFINITY) return;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(Math.max(0, this.#at - this.#clock.now()), () => this.#run());
  }

  #run(): void {
    this.#at = Number.POSITIVE_INFINITY;
    this.#running = this.#work().then(ms => {
      this.#running = null;
      if (ms !== null) this.#at = Math.min(this.#at, this.#clock.now() + ms);
      this.#arm();
    });
  }
}
