// The invariants that span the clusters of the main deployment: one cluster acknowledges at a time, and a loss is
// announced. They are checked on the writes and reads of ledger.ts.

import type { ServerConfig } from '../../../../etcd/server/config/config.ts';
import { innerId } from '../../../../etcd/server/config/identity.ts';
import type { Platform } from '../platform/platform.ts';
import type { Pod } from '../platform/pod.ts';
import { type ClusterRecord, recordCluster } from './cluster-record.ts';
import {
  type Exception,
  emptyStartException,
  repeatedRecoveryException,
  START_MS,
  twoClustersException,
} from './exceptions.ts';

export interface AcknowledgedWrite {
  readonly key: string;
  readonly revision: number;
  readonly sentAtMs: number;
  /** The pod that answered, and the configuration and start of its process. */
  readonly node: number;
  readonly config: ServerConfig;
  readonly startedAtMs: number;
}

export class LineageOracle {
  /** The cluster that has acknowledged last. */
  active: ClusterRecord | null = null;
  readonly #platform: Platform;
  readonly #clusters = new Map<number, ClusterRecord>();
  readonly #onFork: (cluster: number) => void;
  /** Pairs of clusters that an exception allows to run side by side. */
  readonly #excused = new Set<string>();
  /** The clusters in which old copies may form a majority during this episode. */
  readonly #forking = new Set<ClusterRecord>();
  /** The clusters whose id a restore by hand may be about to use again. */
  #repeatable: readonly ClusterRecord[] = [];

  constructor(platform: Platform, onFork: (cluster: number) => void) {
    this.#platform = platform;
    this.#onFork = onFork;
    platform.main.beforeKill = pod => void this.clusterOf(pod);
  }

  get hasFormerClusters(): boolean {
    return this.#clusters.size > 1;
  }

  /** Null while the pod's server is in no cluster. Call it often, so that each cluster is seen as it begins. */
  clusterOf(pod: Pod): ClusterRecord | null {
    const { membership } = pod.member ?? {};
    if (membership === undefined || membership.cluster === 0) return null;
    const repeated = this.#repeatable.find(({ id }) => id === membership.cluster);
    this.#repeatable = [];
    if (repeated !== undefined) {
      this.#platform.context.judge.mark('server.restoredAgain');
      this.#clusters.set(repeated.id, { ...recordCluster(pod), mayHaveForked: true });
    }
    if (
      !this.#clusters.has(membership.cluster) &&
      membership.newestVersion().cluster === membership.cluster
    )
      this.#clusters.set(membership.cluster, recordCluster(pod));
    return this.#clusters.get(membership.cluster) ?? null;
  }

  /** The cluster that a response's header names. */
  clusterWithId(id: bigint): ClusterRecord | null {
    for (const pod of this.#platform.main.pods) this.clusterOf(pod);
    return this.#clusters.get(innerId(id)) ?? null;
  }

  /** Old copies of volumes can form a majority of this cluster. */
  allowFork(cluster: ClusterRecord): void {
    cluster.mayHaveForked = true;
    this.#forking.add(cluster);
    this.#onFork(cluster.id);
  }

  /** All pods are stopped for a restore by hand. Returns the clusters whose id it may use again. */
  expectRestore(token: string): readonly ClusterRecord[] {
    this.#repeatable = [...this.#clusters.values()].filter(
      ({ origin, config }) => origin === 'byHand' && config.initialClusterToken === token,
    );
    for (const { id } of this.#repeatable) this.#onFork(id);
    return this.#repeatable;
  }

  /** The deployment is one healthy cluster, whose writes have all been read. Earlier exceptions no longer apply. */
  beginEpisode(): void {
    this.#excused.clear();
    this.#forking.clear();
  }

  acknowledged(cluster: ClusterRecord, write: AcknowledgedWrite): void {
    const { judge, world } = this.#platform.context;
    const { active } = this;
    cluster.writes.set(write.key, write.revision);
    judge.count('oneCluster');
    if (cluster === active || write.sentAtMs < (active?.activeSinceMs ?? 0)) return;
    if (active !== null) {
      // A restored or recovered cluster can be replaced before its first write, and come back with its volumes.
      const isOlder = cluster.origin !== 'bootstrap' && cluster.bornAtMs < active.bornAtMs;
      if (cluster.activeSinceMs > 0 || isOlder) this.#checkReturn(cluster, active, write);
      else cluster.previous = active;
      judge.mark(`server.${cluster.origin}`);
    }
    this.active = cluster;
    cluster.activeSinceMs = world.nowMs;
  }

  /** Call it when a linearizable read begins, and its result with the revisions of the keys that the read has found. */
  beginRead(cluster: ClusterRecord, node: number): (found: ReadonlyMap<string, number>) => void {
    const expected = [...cluster.writes.keys()];
    return found => {
      const lost = expected.filter(key => !found.has(key));
      const holds =
        lost.length === 0 || this.#applies(this.#forking.has(cluster) ? 'oldCopies' : null);
      this.#platform.context.judge.check('announcedLoss', node, holds, () => {
        return `cluster ${cluster.name} has lost ${lost.length} of its writes, such as ${lost[0]}`;
      });
      if (cluster.previous !== null) this.#checkTakeover(cluster, cluster.previous, found);
      cluster.previous = null;
      for (const key of lost) cluster.writes.delete(key);
      for (const [key, revision] of found) cluster.writes.set(key, revision);
    };
  }

  #checkReturn(cluster: ClusterRecord, other: ClusterRecord, write: AcknowledgedWrite): void {
    const pair = [cluster.name, other.name].sort().join();
    const isExcused =
      this.#excused.has(pair) || this.#applies(this.#returnException(cluster, other, write));
    this.#excused.add(pair);
    this.#platform.context.judge.check('oneCluster', write.node, isExcused, () => {
      return `cluster ${cluster.name} acknowledges a write after ${other.name} (${other.origin}) has taken its place`;
    });
  }

  /** An empty cluster in between has begun another lineage, which replaces nothing. */
  #returnException(
    cluster: ClusterRecord,
    other: ClusterRecord,
    write: AcknowledgedWrite,
  ): Exception | null {
    const empty = [...this.#clusters.values()].find(
      one =>
        one.origin === 'bootstrap' &&
        one.bornAtMs > cluster.bornAtMs &&
        one.bornAtMs < other.bornAtMs,
    );
    return twoClustersException(this.#platform, empty ?? other, write);
  }

  #checkTakeover(
    cluster: ClusterRecord,
    previous: ClusterRecord,
    found: ReadonlyMap<string, number>,
  ): void {
    const lost = [...previous.writes].filter(([key]) => !found.has(key));
    if (lost.length === 0) return;
    const problem = this.#lossProblem(cluster, previous, Math.min(...lost.map(([, at]) => at)));
    this.#platform.context.judge.check('announcedLoss', 0, problem === null, () => {
      return `cluster ${cluster.name} lacks ${lost.length} writes of ${previous.name}: ${problem}`;
    });
  }

  /** Null if the loss of the previous cluster's writes from this revision on was announced correctly. */
  #lossProblem(cluster: ClusterRecord, previous: ClusterRecord, revision: number): string | null {
    const platform = this.#platform;
    const { origin, source, config, bornAtMs } = cluster;
    if (origin === 'bootstrap')
      return this.#applies(emptyStartException(platform, cluster)) ? null : 'it has started empty';
    const better = cluster.backups.findLast(
      one => one.cluster === previous.id && one.revision >= revision && !previous.mayHaveForked,
    );
    const warnings = platform.main.warnings.filter(
      ({ timeMs }) => timeMs <= bornAtMs && timeMs >= previous.bornAtMs,
    );
    if (origin === 'restore') {
      const isAnnounced = warnings.some(
        ({ message }) => message.includes(source!) && message.includes('lost'),
      );
      if (!isAnnounced) return `no log says that ${source} was restored`;
      const { restoreFrom, ignoredClusters } = config.backup?.choices ?? {};
      const isChosen = restoreFrom === source || ignoredClusters?.includes(previous.id);
      return better === undefined || isChosen
        ? null
        : `it has restored ${source}, although ${better.name} has more`;
    }
    // A report that names the setting has changed nothing.
    const report = warnings.findLast(
      ({ fields }) => fields.loss !== undefined && !('recover-from' in fields),
    );
    if (report === undefined) return 'no report has announced that';
    const first = [...this.#clusters.values()].find(
      one =>
        one.origin === 'byHand' &&
        one.activeSinceMs > 0 &&
        one.config.recoverFrom === config.recoverFrom,
    );
    const isRepeated = report.message.startsWith('--recover-from') && first !== cluster;
    if (isRepeated && !this.#applies(repeatedRecoveryException(platform, first!, cluster)))
      return '--recover-from has acted a second time';
    const couldRead = !platform.hadOutage('backups', report.timeMs - START_MS, report.timeMs);
    const namesBackup = String(report.fields.loss).includes('.db');
    return better && couldRead && !namesBackup
      ? `the report is silent about ${better.name}, which has more`
      : null;
  }

  #applies(exception: Exception | null): boolean {
    if (exception !== null) this.#platform.context.judge.mark(`exception.${exception}`);
    return exception !== null;
  }
}
