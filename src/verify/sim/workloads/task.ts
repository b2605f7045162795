// A background task of a simulated service, in the process of its node.

import { KontikiError } from '../../../core/base/errors.ts';
import type { KontikiNode } from '../../../library/node/runtime/node.ts';
import type { Incarnation } from '../cluster/member.ts';
import type { Prng } from '../time/prng.ts';
import type { DurableJournal } from './durable-journal.ts';
import type { Journal, JournalInParts } from './journal.ts';

export type AnyJournal = Journal | JournalInParts | DurableJournal;
export type Node = KontikiNode<AnyJournal>;

/** Short enough to cause contention. */
const PAUSE_MS_MAX = 500;

export class Task {
  readonly node: Node;
  readonly chance: Prng;
  readonly #incarnation: Incarnation;

  constructor(node: Node, incarnation: Incarnation, chance: Prng) {
    this.node = node;
    this.#incarnation = incarnation;
    this.chance = chance;
  }

  /** The wall-clock time, which is the same on all nodes. */
  get now(): number {
    return this.#incarnation.clock.wall();
  }

  /** Repeats the task until the node stops. */
  async repeat(duty: () => Promise<void>): Promise<void> {
    const { process } = this.#incarnation;
    process.requests += 1;
    while (this.node.report().state === 'running') {
      await this.pause(this.chance.float() * PAUSE_MS_MAX);
      try {
        await duty();
      } catch (error) {
        if (!(error instanceof KontikiError)) throw error;
      }
    }
    process.requests -= 1;
  }

  pause(ms: number): Promise<void> {
    return new Promise(resolve => void this.#incarnation.clock.after(ms, resolve));
  }

  /** Pauses the whole process. It resumes here, before it handles any event that arrived meanwhile. */
  async block(ms: number): Promise<void> {
    const { process } = this.#incarnation;
    const { world } = process;
    const goesOn = this.pause(0);
    world.pause(process, Math.max(process.pausedUntil, world.now + 1000 * ms));
    await goesOn;
  }
}
