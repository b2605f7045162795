// The reads of one web request. The first is linearizable, which brings the node up to date. The later ones are local:
// the node's state only moves forward, and has each of the request's writes before that is acknowledged.

import type { Clock } from '../../../core/base/clock.ts';
import { ownError } from '../../../core/base/own-error.ts';
import type { AnyStateMachine } from '../machine/state-machine.ts';
import type { KontikiNode } from '../node.ts';
import { writerOf } from './writer.ts';

/** A timer or a WebSocket inherits the scope of its request, and must not keep it. */
const AGE_MS_MAX = 1000;
/** Local reads resolve at once, so a loop over them would keep the node from its timers and messages. */
const TURN_MS = 20;

export class RequestScope<M extends AnyStateMachine> {
  readonly node: KontikiNode<M>;
  readonly #clock: Clock;
  readonly #endsAt: number;
  readonly #epoch: number;
  #hasCaughtUp = false;
  /** Set while it runs. Parallel reads follow it directly, so that no write passes between them. */
  #firstRead: Promise<unknown> | null = null;
  #turnAt = 0;

  constructor(node: KontikiNode<M>) {
    this.node = node;
    this.#clock = node.inspector.clock;
    this.#endsAt = this.#clock.now() + AGE_MS_MAX;
    this.#epoch = writerOf(node)!.scopeEpoch;
  }

  async read<T>(query: (machine: M) => T): Promise<T> {
    const clock = this.#clock;
    if (this.#firstRead !== null && this.#isValid)
      await this.#firstRead.catch(error => {
        if (!this.#hasCaughtUp) throw ownError(error);
      });
    if (this.#readsLocally && clock.now() - this.#turnAt > TURN_MS) {
      await new Promise<void>(resolve => clock.endOfTurn(resolve));
      this.#turnAt = clock.now();
    }
    if (this.#readsLocally) return this.node.localRead(query);
    const { priority } = writerOf(this.node)!;
    if (!this.#isValid) return priority.read(this.node, query);
    const catchUp = (machine: M): T => {
      this.#hasCaughtUp = true;
      this.#turnAt = clock.now();
      return query(machine);
    };
    try {
      return await (this.#firstRead = priority.read(this.node, catchUp, true));
    } finally {
      this.#firstRead = null;
    }
  }

  get #readsLocally(): boolean {
    return this.#hasCaughtUp && this.#isValid;
  }

  get #isValid(): boolean {
    if (this.node.isClosing) return false;
    return this.#clock.now() < this.#endsAt && writerOf(this.node)!.scopeEpoch === this.#epoch;
  }
}
