// Decides what happens to the file that a launcher finds at its path while it runs no application (rules `first-data`,
// `set-aside`, `single-node` and `placeholder`).

/** The place in the cluster's history to which a file belongs. */
export interface Position {
  readonly cluster: number;
  readonly batch: number;
}

export interface Found {
  /**
   * `own`: the launcher has written the file or let the application create it, and nothing has changed it since that
   * epoch. `foreign`: any other file. `empty` has no bytes.
   */
  readonly kind: 'none' | 'empty' | 'own' | 'foreign';
  /** The last cluster that has had data or a running application while this path belonged to it, or 0. */
  readonly cluster: number;
  /** Set if a cluster of one has left the file at an orderly stop. */
  readonly leftAt: Position | null;
  /** The last batch that is known to have come from the launcher's own file, or to be in it. */
  readonly reached?: number;
}

export interface FileFacts {
  readonly found: Found;
  /** The batch is 0 while the cluster has no data. */
  readonly position: Position;
  readonly isAlone: boolean;
}

/**
 * The launcher's action for data that it finds at the application's path. `offer` and `adopt` leave the file in place until
 * this launcher wins the election and replicates it. `report` leaves it too, and makes the cluster wait. `reuse` overwrites
 * the file with the cluster's pages, and is the only action that deletes data.
 */
export type FileAction = 'block' | 'reuse' | 'setAside' | 'offer' | 'adopt' | 'report';

export function fileAction({ found, position, isAlone }: FileFacts): FileAction {
  const { kind, cluster, leftAt, reached = 0 } = found;
  // The node's files were put back from an old copy, so this file may be the only one with the later writes.
  const isAhead =
    cluster === position.cluster && Math.max(reached, leftAt?.batch ?? 0) > position.batch;
  if (position.batch === 0) {
    // The copies of an earlier cluster may lack acknowledged writes, and an empty database would hide the loss.
    const isEarlier = cluster !== 0 && cluster !== position.cluster;
    if ((isEarlier || isAhead) && leftAt === null) return 'report';
    if (kind === 'none') return 'block';
    return kind === 'own' && leftAt === null ? 'reuse' : 'offer';
  }
  if (kind === 'none' || kind === 'empty') return 'block';
  // After a restore, a copy may have newer writes than the cluster.
  if (kind === 'own' && !isAhead) return cluster === position.cluster ? 'reuse' : 'setAside';
  return mayAdopt({ found, position, isAlone }) ? 'adopt' : 'setAside';
}

/** Rule `single-node`: the user has had the latest data of a cluster of one, and may have changed it. */
function mayAdopt({ found: { leftAt }, position, isAlone }: FileFacts): boolean {
  return isAlone && leftAt?.cluster === position.cluster && leftAt.batch >= position.batch;
}
