// A leader sends its commit index with the next append. If no append follows shortly, the index is sent on its own.
// Under load this saves every other message between nodes.

import type { Clock, Timer } from '../../base/clock.ts';
import type { LogIndex } from '../raft/types.ts';
import type { RaftCore } from './driver-types.ts';

/** A follower learns of a commit after this long to twice as long, plus the delay of the network. */
const DELAY_MS = 2;

/** Has the leader send its commit index on its own if no append carries it soon. */
export class CommitNotifier {
  readonly #core: RaftCore;
  readonly #clock: Clock;
  /** Called when the core may have something to send. */
  readonly #onSent: () => void;
  readonly #onTimer = () => this.#sendCommit();
  #timer: Timer | null = null;
  #unsentCommit: LogIndex = 0;
  #isStopped = false;

  constructor(core: RaftCore, clock: Clock, onSent: () => void) {
    this.#core = core;
    this.#clock = clock;
    this.#onSent = onSent;
  }

  /** Starts the timer if a follower has not been sent the commit index. Called after each turn. */
  watch(): void {
    if (this.#timer !== null || this.#isStopped) return;
    this.#unsentCommit = this.#core.untoldCommit;
    if (this.#unsentCommit > 0) this.#timer = this.#clock.after(DELAY_MS, this.#onTimer);
  }

  /** A node may fail in the middle of a turn. Its commit index is then never sent, so watch() would wait forever. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #sendCommit(): void {
    this.#timer = null;
    this.#core.step({ kind: 'tellCommit', index: this.#unsentCommit });
    this.watch();
    this.#onSent();
  }
}
