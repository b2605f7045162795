// Decides whether a replica's local state may be shown to clients. A new or emptied data directory replays the
// cluster's past, in which keys are missing and authentication may be off, so the barrier stays closed until the
// directory has caught up once. A restart needs no extra file to find that out: the configuration entry that admits a
// replica names its random id (`birth`), so it follows everything that was committed before the directory existed.

import type { Driver } from '../engine/driver/driver.ts';
import type { ReadSink } from '../engine/driver/driver-types.ts';
import type { Machine } from '../engine/driver/machine.ts';
import type { LogIndex, NodeId, Term } from '../engine/raft/types.ts';

export interface ReadBarrierParts {
  readonly driver: Pick<Driver, 'id' | 'read' | 'whenApplied' | 'lacksState'>;
  readonly machine: Pick<Machine, 'applied'>;
  /** Whether the applied state includes this replica's admission to the cluster. */
  hasJoined(): boolean;
  /** Whether another cluster may have replaced this data. */
  mayBeReplaced?(): boolean;
}

const NEVER = Number.POSITIVE_INFINITY;

export class ReadBarrier {
  readonly #parts: ReadBarrierParts;
  #isOpen = false;
  /** The commit index found on disk, if the log there had admitted this replica. */
  #recoveredIndex: LogIndex = NEVER;
  /** The first term in which this process was the leader. */
  #leaderTerm: Term = NEVER;

  constructor(parts: ReadBarrierParts) {
    this.#parts = parts;
  }

  get isOpen(): boolean {
    if (this.#parts.driver.lacksState || this.#parts.mayBeReplaced?.()) return false;
    this.#isOpen ||= this.#hasCaughtUp();
    return this.#isOpen;
  }

  /** The replica has restarted with its own state, and with a log in which it is a member. */
  recovered(commitIndex: LogIndex): void {
    this.#recoveredIndex = commitIndex;
  }

  leaderChanged(leader: NodeId, term: Term): void {
    if (leader === this.#parts.driver.id) this.#leaderTerm = Math.min(this.#leaderTerm, term);
  }

  /** A linearizable read, which opens the barrier when it completes. */
  read(sink: ReadSink): void {
    this.#parts.driver.read({
      ready: () => {
        this.#isOpen = true;
        sink.ready();
      },
      failed: error => sink.failed(error),
    });
  }

  /** Waits until the committed entries found on disk are applied, which needs no leader. */
  afterReplay(sink: ReadSink): void {
    const { driver, machine } = this.#parts;
    const index = this.#recoveredIndex;
    if (index === NEVER || machine.applied.index >= index) sink.ready();
    else driver.whenApplied(index, sink);
  }

  /** Waits until the barrier is open, and fails as a read does. */
  whenOpen(sink: ReadSink): void {
    this.afterReplay({
      ready: () => (this.isOpen ? sink.ready() : this.read(sink)),
      failed: error => sink.failed(error),
    });
  }

  #hasCaughtUp(): boolean {
    const { index, term } = this.#parts.machine.applied;
    // An entry of a leader's own term follows everything that was committed before its election (§5.4).
    if (term >= this.#leaderTerm) return true;
    return index >= this.#recoveredIndex && this.#parts.hasJoined();
  }
}
