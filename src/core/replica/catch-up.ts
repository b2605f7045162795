// Tracks whether a node has applied what was committed while it was down or partitioned. A rolling restart has to wait
// for that before it stops the next node, or the newest entries could be left on one running node.

import type { Clock, Timer } from '../base/clock.ts';
import type { Driver } from '../engine/driver/driver.ts';
import { NO_NODE, type NodeId } from '../engine/raft/types.ts';

/** A read may be refused at once, while the state is lost or too many reads are pending. */
const RETRY_MS = 250;

export class CatchUp {
  readonly #clock: Clock;
  readonly #driver: Pick<Driver, 'id' | 'read'>;
  #leader: NodeId = NO_NODE;
  #isBehind = true;
  /** Incremented whenever a leader is found again: a read started before that says nothing about the time since. */
  #epoch = 0;
  #retry: Timer | null = null;
  #isStopped = false;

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
      this.#epoch += 1;
      this.#read(this.#epoch);
    }
  }

  /** A linearizable read completes once the node has applied the leader's commit index. */
  #read(epoch: number): void {
    if (this.#isStopped || !this.#isBehind || epoch !== this.#epoch) return;
    this.#driver.read({
      ready: () => {
        if (epoch === this.#epoch) this.#isBehind = false;
      },
      failed: () => {
        if (epoch !== this.#epoch) return;
        this.#retry?.cancel();
        this.#retry = this.#clock.after(RETRY_MS, () => this.#read(epoch));
      },
    });
  }

  end(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
    this.#epoch += 1;
  }
}
