// Warnings about --initial-* flags that contradict a restored data directory. The data wins over the flags, so three
// members that were restored without --initial-cluster would silently run as three clusters.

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
  { initialClusterState }: Pick<ServerConfig, 'initialClusterState'>,
  initial: InitialCluster,
  { clusterId, voters, members }: RestoredCluster,
): string | null {
  // After a membership change, the flags are expected to be out of date.
  if (members.size !== voters.length || !voters.every(id => members.has(id))) return null;
  const addresses = [...members.values()].map(({ address }) => address);
  const strangers = initial.members.filter(
    member =>
      member !== initial.self && !member.peerUrls.some(url => addresses.includes(peerAddress(url))),
  );
  if (strangers.length > 0) {
    const names = strangers.map(({ name }) => name).join(', ');
    return `--initial-cluster lists ${names}, but this member's data was restored as a cluster without them, and the data wins. Members that were restored separately are separate clusters, and each accepts its own writes. To make one cluster, stop all members, move their data directories aside, and run \`kontiki snapshot restore\` for each with its --name, and the same --initial-cluster and --initial-cluster-token`;
  }
  if (members.size === 1 || initial.clusterId === clusterId || initialClusterState === 'existing')
    return null;
  return "--initial-cluster-token differs from the token with which this member's data was restored. The member runs, but could not rejoin its cluster after losing its disk. Start it with the token of the restore, or with --initial-cluster-state existing";
}
