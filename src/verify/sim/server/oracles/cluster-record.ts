// The model of one cluster: how it began, and the writes that it must keep.

import type { ServerConfig } from '../../../../etcd/server/config/config.ts';
import { clusterName } from '../../../../etcd/server/config/identity.ts';
import type { KnownBackup } from '../platform/backup-volume.ts';
import type { Pod } from '../platform/pod.ts';

export interface ClusterRecord {
  readonly id: number;
  readonly name: string;
  readonly origin: 'bootstrap' | 'restore' | 'byHand';
  /** The file of an automatic restore. */
  readonly source: string | undefined;
  readonly bornAtMs: number;
  /** The configuration of the first member. */
  readonly config: ServerConfig;
  /** The deployment's good backups when the first member started. */
  readonly backups: readonly KnownBackup[];
  /** The ordinals that were running with another cluster's data when the cluster began. */
  readonly rivals: readonly number[];
  /** The rivals were a majority of their cluster's voters. */
  readonly hasRivalQuorum: boolean;
  /** The revisions of the writes that it has acknowledged or shown, by key. */
  readonly writes: Map<string, number>;
  /** The cluster whose writes it has taken over, until a read has shown which of them it has. */
  previous: ClusterRecord | null;
  /** The time of the first acknowledgement since another cluster's. */
  activeSinceMs: number;
  /** Old copies of volumes may have formed a majority. */
  mayHaveForked: boolean;
}

/** Describes the pod's cluster, which no other pod has been seen in. */
export function recordCluster(pod: Pod): ClusterRecord {
  const { deployment, container } = pod;
  const { membership, config } = pod.member!;
  const id = membership.cluster;
  const predecessor = membership.newestVersion().predecessors?.[0];
  const source = predecessor?.backup;
  const isRival = (other: Pod) =>
    ![0, id].includes(other.member?.membership.cluster ?? 0) &&
    other.container!.startedAtMs < container!.startedAtMs;
  const isKnown = ({ owner, madeAtMs }: KnownBackup) =>
    owner === deployment.namespace && madeAtMs < container!.startedAtMs;
  const rivals = deployment.pods.filter(isRival);
  const restored = source === undefined ? 'byHand' : 'restore';
  return {
    id,
    name: clusterName(id),
    config,
    source,
    origin: predecessor === undefined ? 'bootstrap' : restored,
    bornAtMs: deployment.context.world.nowMs,
    backups: deployment.backups.good().filter(isKnown),
    rivals: rivals.map(({ ordinal }) => ordinal),
    hasRivalQuorum: rivals.some(
      ({ member }) => 2 * rivals.length > member!.membership.newestVersion().config.voters.length,
    ),
    writes: new Map(),
    previous: null,
    activeSinceMs: 0,
    mayHaveForked: false,
  };
}
