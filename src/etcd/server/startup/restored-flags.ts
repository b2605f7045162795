// Warnings about --initial-* flags that contradict a restored data directory. The data wins over the flags, so three
// members that were restored without --initial-cluster would silently run as three clusters.

import { type Explanation, explain } from '../../../core/base/advice/advice.ts';
import { type InitialCluster, peerAddress, type ServerConfig } from '../config/config.ts';

export interface RestoredCluster {
  /** Derived from the token that the restore was given. */
  readonly clusterId: number;
  /** The members that the restore was given. */
  readonly voters: readonly number[];
  /** The present members. */
  readonly members: ReadonlyMap<number, { readonly address: string }>;
}

export function restoredFlagsWarning(
  { initialClusterState, autoMembers }: Pick<ServerConfig, 'initialClusterState' | 'autoMembers'>,
  initial: InitialCluster,
  { clusterId, voters, members }: RestoredCluster,
): Explanation | null {
  // After a membership change, the flags are expected to be out of date.
  if (members.size !== voters.length || !voters.every(id => members.has(id))) return null;
  const addresses = [...members.values()].map(({ address }) => address);
  const strangers = initial.members.filter(
    member =>
      member !== initial.self && !member.peerUrls.some(url => addresses.includes(peerAddress(url))),
  );
  // With --auto-members the cluster grows to its list, and reports a declared member of another cluster as TWO_CLUSTERS.
  if (strangers.length > 0 && !autoMembers) {
    const names = strangers.map(({ name }) => name).join(', ');
    return explain(
      `--initial-cluster lists ${names}, but this member's data was restored as a cluster without them, and the data wins. Members that were restored separately are separate clusters, and each accepts its own writes`,
      [{ when: 'makeOneCluster', action: 'restoreTogether' }],
    );
  }
  if (members.size === 1 || initial.clusterId === clusterId || initialClusterState === 'existing')
    return null;
  return explain(
    "--initial-cluster-token differs from the token with which this member's data was restored. The member runs, but could not rejoin its cluster after losing its disk",
    [{ action: 'useTokenOfRestore' }],
  );
}
