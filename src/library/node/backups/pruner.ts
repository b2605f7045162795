// Applies the retention (retention.ts) to a node's backup location: it tells the store which backups to remove with a save,
// and afterwards removes the segments and lineage records that no backup needs.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import type { Lineage } from '../../../core/members/lineage.ts';
import type { BackupTimes } from '../../../core/replica/backup-policy.ts';
import { CATALOGS, type CatalogBackup, type RetentionPolicy } from './catalog.ts';
import { expiredUpTo, type LinkedBackup, type LogPoint, parseChain } from './log/chain.ts';
import type { OwnHistory } from './log/own-history.ts';
import { logUser, type StoredLog, type UseLog } from './log/stored-log.ts';
import { BACKUPS_KEPT, type BackupSettings } from './options.ts';
import {
  expiredBackups,
  expiredRecords,
  hasOpenFork,
  inheriting,
  lengthOfPeriods,
  type ReplacedCluster,
  type RetentionFacts,
  replacedClusters,
} from './retention.ts';

export interface PrunerHost {
  readonly clock: Clock;
  own(): OwnHistory;
  lineage(): Lineage | undefined;
  /** Null without continuous backup. */
  uploader(): { doubt(lacked: readonly LogPoint[]): void } | null;
  /** Reports a failure, even when there is no logger. */
  failed(text: string): void;
}

export class Pruner implements RetentionPolicy {
  readonly #host: PrunerHost;
  readonly #settings: BackupSettings;
  readonly #dueAfter: BackupTimes;
  readonly #stopped: AbortSignal;
  /** Null for a store without a catalog, which has no segments or records. */
  readonly #useLog: UseLog | null;
  #isPruning = false;

  constructor(
    host: PrunerHost,
    settings: BackupSettings,
    dueAfter: BackupTimes,
    stopped: AbortSignal,
  ) {
    this.#host = host;
    this.#settings = settings;
    this.#dueAfter = dueAfter;
    this.#stopped = stopped;
    this.#useLog = CATALOGS.has(settings.store.load)
      ? logUser(host.clock, settings, stopped)
      : null;
  }

  get keepMs(): number {
    const { keep = BACKUPS_KEPT } = this.#settings;
    return lengthOfPeriods(keep, this.#dueAfter, wallOf(this.#host.clock));
  }

  async isHeld(backups: readonly CatalogBackup[]): Promise<boolean> {
    return this.#isHeld(await this.#factsOf(backups));
  }

  async expired(backups: readonly CatalogBackup[]): Promise<string[]> {
    const { keep = BACKUPS_KEPT } = this.#settings;
    const facts = await this.#factsOf(backups);
    const replaced = (await this.#useLog?.(log => endedClusters(log, facts))) ?? [];
    const window = { keep, keepMs: this.keepMs, now: wallOf(this.#host.clock) };
    return expiredBackups(facts, replaced, window).map(({ id }) => id);
  }

  /** Also called after a failed backup, which may have removed older ones to make room. */
  pruneLog(): void {
    if (this.#isPruning || this.#useLog === null) return;
    this.#isPruning = true;
    this.#useLog(log => this.#pruneLog(log))
      .catch(error => {
        if (!this.#stopped.aborted)
          this.#host.failed(
            `expired segments or records could not be removed: ${messageOf(error)}`,
          );
      })
      .finally(() => {
        this.#isPruning = false;
      });
  }

  async #pruneLog(log: StoredLog): Promise<void> {
    const isContinuous = this.#host.uploader() !== null;
    if (!isContinuous && !this.#host.lineage()?.predecessors.length) return;
    const facts = await this.#factsOf(await log.backups());
    if (this.#isHeld(facts)) return;
    const { own, backups, records } = facts;
    const replaced = await endedClusters(log, facts);
    const newest = backups.findLast(
      one => one.cluster === own.cluster && one.history === own.history,
    );
    if (newest === undefined) return;
    // An ended cluster begins no more chains, so none waits for its first backup.
    const ended = replaced.map(({ cluster }) => ({ cluster, position: Number.POSITIVE_INFINITY }));
    await pruneChains(log, backups, isContinuous ? [...ended, newest] : ended);
    const expired = expiredRecords(facts, replaced);
    if (expired.length === 0) return;
    // The record is read again, because the members may have changed it while the segments were removed.
    const isOwn = ({ cluster }: Lineage) => cluster === own.cluster;
    await log.writeRecord(
      inheriting((await log.records()).find(isOwn) ?? records.find(isOwn)!, expired),
    );
    for (const { cluster } of expired) await log.removeRecord(cluster);
  }

  /** A backup with entries that this node lacks may be the first sign of a fork, which the uploader then confirms. */
  #isHeld(facts: RetentionFacts): boolean {
    const uploader = this.#host.uploader();
    const lacked = uploader === null ? [] : this.#host.own().lackedBackups(facts.backups);
    if (lacked.length > 0) uploader?.doubt(lacked);
    return lacked.length > 0 || hasOpenFork(facts);
  }

  async #factsOf(backups: readonly CatalogBackup[]): Promise<RetentionFacts> {
    const records = (await this.#useLog?.(log => log.records())) ?? [];
    const { cluster, history } = this.#host.own();
    const { ignoreClusters: ignored = [] } = this.#settings;
    return {
      own: { cluster, history },
      lineage: this.#host.lineage() ?? null,
      ignored,
      backups,
      records,
    };
  }
}

/** Ends the list of replaced clusters before the first that has stored a segment after the restored point. */
async function endedClusters(log: StoredLog, facts: RetentionFacts): Promise<ReplacedCluster[]> {
  const replaced = replacedClusters(facts);
  const folders = replaced.length === 0 ? [] : await log.folders();
  for (const [i, { cluster, position }] of replaced.entries()) {
    for (const chain of folders.filter(name => parseChain(name)?.cluster === cluster))
      if ((await log.list(chain, position + 1)).length > 0) return replaced.slice(0, i);
  }
  return replaced;
}

/** Removes the segments that no backup needs. `newest` has the newest backup of each cluster whose chains are meant. */
export async function pruneChains(
  log: StoredLog,
  backups: readonly LinkedBackup[],
  newest: readonly LinkedBackup[],
): Promise<void> {
  if (newest.length === 0) return;
  for (const chain of await log.folders())
    for (const one of newest) await log.removeUpTo(chain, expiredUpTo(chain, backups, one));
}
