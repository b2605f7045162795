// Nodes without data that have asked this one for their place.

import type { Clock } from '../../base/clock.ts';
import type { NodeId } from '../../raft/types.ts';
import type { Introduction } from '../../wire/introduction.ts';

const NEWCOMERS_MAX = 64;
/** A node without data asks at least every second: one that is silent for this long has gone. */
const LEFT_MS = 5000;

export class Newcomers {
  readonly #clock: Clock;
  /** The one that asked last comes last. */
  readonly #asked = new Map<NodeId, { readonly theirs: Introduction; readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get(id: NodeId): Introduction | undefined {
    return this.#asked.get(id)?.theirs;
  }

  heard(id: NodeId, theirs: Introduction): void {
    this.#asked.delete(id);
    this.#asked.set(id, { theirs, at: this.#clock.now() });
    if (this.#asked.size <= NEWCOMERS_MAX) return;
    const [oldest] = this.#asked.keys();
    this.#asked.delete(oldest!);
  }

  /** Those that still ask. */
  present(): Map<NodeId, Introduction> {
    const now = this.#clock.now();
    const recent = [...this.#asked].filter(([, { at }]) => now - at < LEFT_MS);
    return new Map(recent.map(([id, { theirs }]) => [id, theirs]));
  }
}
