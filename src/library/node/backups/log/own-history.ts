// Compares points of the backup location with the entries that this node has applied.

import type { LogIndex } from '../../../../core/engine/raft/types.ts';
import type { OfHistory } from '../../../../core/members/histories.ts';
import type { NodeReplica } from '../../../../core/replica/replica.ts';
import type { AnyStateMachine } from '../../interfaces/state-machine.ts';
import type { TypedMachine } from '../../machine/typed-machine.ts';
import type { CatalogBackup } from '../catalog.ts';
import { type LogPoint, markName, NO_MARK } from './chain.ts';
import { historyIn } from './current-chain.ts';

export class OwnHistory implements OfHistory {
  readonly #machine: TypedMachine<AnyStateMachine>;
  readonly #replica: NodeReplica;

  constructor(machine: TypedMachine<AnyStateMachine>, replica: NodeReplica) {
    this.#machine = machine;
    this.#replica = replica;
  }

  get cluster(): number {
    return this.#replica.membership.cluster;
  }

  get history(): number | undefined {
    return historyIn(this.#machine, this.cluster);
  }

  /** Whether the backup has this history's id. A clone that has not noticed the fork uses that id too. */
  hasMade({ cluster, history }: OfHistory): boolean {
    return cluster === this.cluster && history === this.history;
  }

  /** NO_MARK if the log no longer knows it. */
  markAt(index: LogIndex): string {
    const marks = this.#replica.driver.history?.marks ?? [];
    return markName(marks.findLast(mark => mark.index <= index));
  }

  hasApplied({ index, mark }: LogPoint): boolean {
    return index <= this.#machine.applied.index && mark === this.markAt(index);
  }

  /**
   * Only committed entries are stored. So this proves a fork, provided that the node has caught up with its cluster after
   * it has read the point.
   */
  lacks({ index, mark }: LogPoint): boolean {
    if (index > this.#machine.applied.index) return true;
    const own = this.markAt(index);
    return own !== mark && own !== NO_MARK && mark !== NO_MARK;
  }

  /** The points of the backups with this history's id that this node lacks. 0.9 has mixed histories, so its backups do not count. */
  lackedBackups(backups: readonly CatalogBackup[]): LogPoint[] {
    return backups
      .filter(one => this.hasMade(one) && one.keepMs !== undefined && !one.lineage?.isRehearsal)
      .flatMap(({ position, log }) => (log ? { index: position, mark: log.mark } : []))
      .filter(point => this.lacks(point));
  }
}
