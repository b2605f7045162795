// A leader sends its commit index with the next append. If no append follows shortly, the index is sent on its own.
// Under load this saves every other message between nodes.

import type { Clock, Timer } from '../../base/clock.ts';
import type { LogIndex } from '../../raft/types.ts';
import type { RaftCore } from './driver-types.ts';

/** A follower learns of a commit after this long to twice as long, plus the delay of the network. */
const NEWS_MS = 2;

export class CommitNews {
  readonly #core: RaftCore;
  readonly #clock: Clock;
  /** Called when the core may have something to send. */
  readonly #told: () => void;
  readonly #tell = () => this.#tellNow();
  #timer: Timer | null = null;
  #untold: LogIndex = 0;
  #isStopped = false;

  constructor(core: RaftCore, clock: Clock, told: () => void) {
    this.#core = core;
    this.#clock = clock;
    this.#told = told;
  }

  /** Starts the timer if a follower has not been sent the commit index. Called after each turn. */
  watch(): void {
    if (this.#timer !== null || this.#isStopped) return;
    this.#untold = this.#core.untoldCommit;
    if (this.#untold > 0) this.#timer = this.#clock.after(NEWS_MS, this.#tell);
  }

  /** A node may fail in the middle of a turn. Its commit index is then never sent, so watch() would wait forever. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #tellNow(): void {
    this.#timer = null;
    this.#core.step({ kind: 'tellCommit', index: this.#untold });
    this.watch();
    this.#told();
  }
}
