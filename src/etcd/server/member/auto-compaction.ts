// Automatic compaction, as set by --auto-compaction-mode and --auto-compaction-retention. Every member samples its
// revision over time and keeps the samples across restarts, and the leader proposes the compactions.

import { every } from '../../../core/base/clock.ts';
import { join } from '../../../core/base/path.ts';
import { encodeCompactionRequest } from '../../api/kv-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { CommandTag } from '../../kv/commands/command.ts';
import { isRefusal } from '../../kv/mvcc/store.ts';
import type { Retention } from '../config/config.ts';
import { memberDir } from '../files/data-dir.ts';
import {
  type CompactionHistory,
  type RevisionSample,
  readHistory,
  writeHistory,
} from './compaction-history.ts';
import type { Member } from './member.ts';

/** The first poll comes this soon after the member has a leader, because it may not run for long. */
const TICK_MS = 100;
const HOUR_MS = 3_600_000;
const REVISION_MODE_PERIOD_MS = 300_000;
/** The number of samples between two compactions, which sets how precisely a revision's time is known. */
const SAMPLES_PER_PERIOD = 10;
/** The maximum number of samples over the retention period. */
const SAMPLES_MAX = 1000;

/** Decides when to compact and to which revision, keeping the most recent revisions or time span. */
export class CompactionSchedule {
  /** The interval at which poll() should be called. */
  readonly pollMs: number;
  readonly #retention: Retention;
  readonly #everyMs: number;
  #sinceMs: number;
  readonly #samples: RevisionSample[];

  /** @param history The state before a restart. */
  constructor(retention: Retention, nowMs: number, history: CompactionHistory | null = null) {
    this.#retention = retention;
    this.#sinceMs = Math.min(history?.sinceMs ?? nowMs, nowMs);
    // If the clock was set back, a sample counts as taken now.
    this.#samples = (history?.samples ?? []).map(one => ({
      ...one,
      atMs: Math.min(one.atMs, nowMs),
    }));
    if (retention.kind === 'revisions') {
      this.#everyMs = REVISION_MODE_PERIOD_MS;
      // Timers can fire early, so a single check in each period could miss its due time.
      this.pollMs = REVISION_MODE_PERIOD_MS / SAMPLES_PER_PERIOD;
      return;
    }
    this.#everyMs = Math.min(retention.ms, HOUR_MS);
    this.pollMs = Math.max(this.#everyMs / SAMPLES_PER_PERIOD, retention.ms / SAMPLES_MAX);
  }

  get history(): CompactionHistory {
    return { sinceMs: this.#sinceMs, samples: this.#samples };
  }

  /**
   * Samples the revision. Returns the revision to compact to now, or 0 if no compaction is due. A compaction stays due
   * on a follower, so that leader changes do not postpone it.
   */
  poll(nowMs: number, revision: number, isLeader = true): number {
    const oldest = this.#oldestToKeep(nowMs, revision);
    if (!isLeader || oldest <= 0 || nowMs < this.#sinceMs + this.#everyMs) return 0;
    this.#sinceMs = nowMs;
    return oldest;
  }

  #oldestToKeep(nowMs: number, revision: number): number {
    const retention = this.#retention;
    if (retention.kind === 'revisions') return revision - retention.count;
    const samples = this.#samples;
    // Frequent restarts must not add samples without a bound.
    if (nowMs - (samples.at(-1)?.atMs ?? -Infinity) >= this.pollMs / 2)
      samples.push({ atMs: nowMs, revision });
    const old = samples.findLastIndex(({ atMs }) => atMs <= nowMs - retention.ms);
    if (old > 0) samples.splice(0, old);
    return old < 0 ? 0 : Math.min(samples[0]!.revision, revision);
  }
}

/** Runs automatic compaction until the member stops. */
export function startAutoCompaction(member: Member): void {
  const { host, config, driver, kv, barrier, membership, logger } = member;
  const { retention } = config;
  if (retention === null) return;
  const file = join(memberDir(config.dataDir), 'compaction');
  let schedule: CompactionSchedule | null = null;
  let pollAtMs = 0;
  let isSaving = false;
  // Monotonic time is added to this, so that a jump of the wall clock does not age the history.
  const originMs = host.clock.wall() - host.clock.now();
  const timer = every(host.background, TICK_MS, () => {
    const nowMs = originMs + host.clock.now();
    if (nowMs < pollAtMs || kv.isClosed || !barrier.isOpen || driver.leader === 0) return;
    const { cluster } = membership;
    schedule ??= new CompactionSchedule(retention, nowMs, readHistory(host, file, cluster));
    pollAtMs = nowMs + schedule.pollMs;
    const revision = schedule.poll(nowMs, kv.store.revision, driver.isLeader);
    if (revision > Math.max(0, kv.store.compactRevision)) compact(member, revision);
    if (isSaving) return;
    isSaving = true;
    void writeHistory(host, file, cluster, schedule.history)
      .catch(error => logger.debug('the compaction times were not saved', { error: String(error) }))
      .finally(() => {
        isSaving = false;
      });
  });
  void driver.closed.then(() => timer.cancel());
}

function compact({ driver, logger, callers }: Member, revision: number): void {
  const request = toBytes(encodeCompactionRequest, { revision, physical: false });
  driver.propose(callers.ownCommand(CommandTag.COMPACT, request), {
    applied: result =>
      isRefusal(result as object) || logger.info('history compacted', { revision }),
    // No retry is needed: the next compaction covers this range too.
    failed: error => logger.warn('history was not compacted', { revision, why: error.message }),
  });
}
