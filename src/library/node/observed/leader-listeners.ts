// The listeners of onLeaderChange(). Each runs in the context in which it was added.

import { type Clock, contextOf, type InContext } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Log } from '../../../core/base/log.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';

export interface LeaderChange {
  /** The leader's id, or 0 if no leader is known. */
  readonly leader: NodeId;
  readonly term: number;
}

export class LeaderListeners {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #listeners = new Map<(change: LeaderChange) => void, InContext>();

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Returns the function that removes the listener. */
  add(listener: (change: LeaderChange) => void): () => void {
    this.#listeners.set(listener, contextOf(this.#clock));
    return () => this.#listeners.delete(listener);
  }

  notify(leader: NodeId, term: number): void {
    for (const [listener, inContext] of [...this.#listeners]) {
      try {
        inContext(() => listener({ leader, term }));
      } catch (error) {
        this.#log('error', `a listener of onLeaderChange() threw: ${messageOf(error)}`);
      }
    }
  }
}
