// Decides in the service's thread whether the node's read lease spares a read its barrier.

import type { LogId } from '../../../core/engine/raft/types.ts';
import type { NodeDriver } from '../../../core/replica/replica.ts';

interface AppliedState {
  readonly applied: LogId;
  /** Whether the state is exactly that of `applied`. */
  readonly isSettled: boolean;
}

export class LeasedReads {
  readonly #driver: Pick<NodeDriver, 'leaseCell'>;
  readonly #state: AppliedState;

  constructor(driver: Pick<NodeDriver, 'leaseCell'>, state: AppliedState) {
    this.#driver = driver;
    this.#state = state;
  }

  /**
   * Whether the local state has every acknowledged write. The cautious form also needs a task that has delivered a result.
   * A request arrives in another task, so its first read asks a quorum even if both clocks were stopped during a pause.
   */
  admits(followsResult: boolean): boolean {
    const cell = this.#driver.leaseCell;
    if (cell === undefined || !(followsResult || cell.coversFirstReads)) return false;
    return this.#state.isSettled && cell.admitsRead(this.#state.applied.index);
  }
}
