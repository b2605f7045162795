// Checks the read barrier: a replica that may answer from its local state has every write that was acknowledged
// before its data directory was created.

import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import type { AppliedTable } from '../cluster/applied.ts';
import type { Judge } from './judge.ts';

export class LocalReads {
  readonly #judge: Judge;
  readonly #applied: AppliedTable;
  /** The highest acknowledged index when each directory was created, by its replica id. */
  readonly #floors = new Map<number, LogIndex>();
  readonly #repairFloors = new Map<NodeId, LogIndex>();

  constructor(judge: Judge, applied: AppliedTable) {
    this.#judge = judge;
    this.#applied = applied;
  }

  /** A repaired node's replica begins with its request for a replacement, before its new directory exists. */
  repairStarted(node: NodeId): void {
    this.#repairFloors.set(node, this.#applied.acknowledged);
  }

  /** Call at each start of a node. Returns the check for a moment in which its barrier is open. */
  started(node: NodeId, birth: number): (appliedIndex: LogIndex) => void {
    const floor =
      this.#floors.get(birth) ?? this.#repairFloors.get(node) ?? this.#applied.acknowledged;
    this.#repairFloors.delete(node);
    this.#floors.set(birth, floor);
    return index =>
      this.#judge.check('caughtUp', node, index >= floor, () => {
        return `node ${node} serves local reads at entry ${index}, but entry ${floor} was acknowledged before its data directory was created`;
      });
  }
}
