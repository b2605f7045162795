// Tracks whether a node has applied what was committed while it was down or partitioned. A rolling restart has to wait
// for that before it stops the next node, or the newest entries could be left on one running node.

import type { Clock, Timer } from '../base/clock.ts';
import { NO_NODE, type NodeId } from '../raft/types.ts';
import type { Driver } from './driver/driver.ts';

/** A read may be refused at once, while the state is lost or too many reads are pending. */
const RETRY_MS = 250;

export class CatchUp {
  readonly #clock: Clock;
  readonly #driver: Pick<Driver, 'id' | 'read'>;
  #leader: NodeId = NO_NODE;
  #isBehind = true;
  /** Incremented whenever a leader is found again: a read started before that says nothing about the time since. */
  #visit = 0;
  #retry: Timer | null = null;
  #isOver = false;

  constructor(clock: Clock, driver: Pick<Driver, 'id' | 'read'>) {
    this.#clock = clock;
    this.#driver = driver;
  }

  get isBehind(): boolean {
    return this.#isBehind;
  }

  leaderChanged(leader: NodeId): void {
    const isFound = this.#leader === NO_NODE && leader !== NO_NODE;
    this.#leader = leader;
    // A leader has every committed entry (§5.4).
    if (leader === this.#driver.id) this.#isBehind = false;
    else if (isFound) {
      this.#isBehind = true;
      this.#visit += 1;
      this.#ask(this.#visit);
    }
  }

  /** A linearizable read completes once the node has applied the leader's commit index. */
  #ask(visit: number): void {
    if (this.#isOver || !this.#isBehind || visit !== this.#visit) return;
    this.#driver.read({
      ready: () => {
        if (visit === this.#visit) this.#isBehind = false;
      },
      failed: () => {
        if (visit !== this.#visit) return;
        this.#retry?.cancel();
        this.#retry = this.#clock.after(RETRY_MS, () => this.#ask(visit));
      },
    });
  }

  end(): void {
    this.#isOver = true;
    this.#retry?.cancel();
    this.#visit += 1;
  }
}
