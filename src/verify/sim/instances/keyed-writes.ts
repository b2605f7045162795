// Writes with idempotency keys, from all processes of a service. Any process may retry the write of another one.

import { type Clock, pause } from '../../../core/base/clock.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { KeyedOutcome, type KeyedOutcomeParts } from '../oracles/keyed-outcome.ts';
import { Prng } from '../time/prng.ts';

interface Proposer {
  readonly id: NodeId;
  propose(operation: number, options: { key: string }): Promise<unknown>;
}

const PAUSE_MS_MAX = 4000;
const RETRIED_MAX = 10;
const SHARES = { retried: 0.4, refused: 0.3 };
/** The other writes count from 1. */
const FIRST_OPERATION = 2 ** 30;

export class KeyedWrites {
  readonly #parts: KeyedOutcomeParts;
  readonly #era: () => number | null;
  readonly #writes: KeyedOutcome[] = [];

  /** @param era Changes after acknowledged writes may have been lost, and is null while they may be. */
  constructor(parts: KeyedOutcomeParts, era: () => number | null) {
    this.#parts = parts;
    this.#era = era;
  }

  /** Writes until the clock's process dies. */
  async run(seed: number, node: Proposer, clock: Clock): Promise<never> {
    const chance = Prng.stream(seed, 'keyed writes', node.id);
    for (;;) {
      await pause(clock, chance.below(PAUSE_MS_MAX));
      const isRetry = this.#writes.length > 0 && chance.chance(SHARES.retried);
      const write = isRetry ? chance.pick(this.#writes.slice(-RETRIED_MAX)) : this.#add(chance);
      void write.call(node.id, options => node.propose(write.operation, options));
    }
  }

  #add(chance: Prng): KeyedOutcome {
    const era = this.#era();
    const mayBeLost = () => era === null || era !== this.#era();
    const number = FIRST_OPERATION + this.#writes.length;
    const operation = chance.chance(SHARES.refused) ? -number : number;
    const write = new KeyedOutcome({ ...this.#parts, mayBeLost }, operation);
    this.#writes.push(write);
    return write;
  }
}
