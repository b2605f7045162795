// Automatic compaction, as set by --auto-compaction-mode and --auto-compaction-retention. Every member samples its
// revision over time, and the leader proposes the compactions.

import { encodeCompactionRequest } from '../../api/kv-codec.ts';
import { toBytes } from '../../api/proto-writer.ts';
import { CommandTag } from '../../kv/commands/command.ts';
import { isRefusal } from '../../kv/mvcc/store.ts';
import type { Retention } from '../config/config.ts';
import type { Member } from './member.ts';

const HOUR_MS = 3_600_000;
const REVISION_MODE_PERIOD_MS = 300_000;
/** The number of samples between two compactions, which sets how precisely a revision's time is known. */
const SAMPLES_PER_PERIOD = 10;
/** The maximum number of samples over the retention period. */
const SAMPLES_MAX = 1000;

interface RevisionSample {
  readonly atMs: number;
  readonly revision: number;
}

/** Decides when to compact and to which revision, keeping the most recent revisions or time span. */
export class CompactionSchedule {
  /** The interval at which poll() should be called. */
  readonly pollMs: number;
  readonly #retention: Retention;
  readonly #everyMs: number;
  #dueAtMs: number;
  #samples: RevisionSample[] = [];

  constructor(retention: Retention, nowMs: number) {
    this.#retention = retention;
    if (retention.kind === 'revisions') {
      this.#everyMs = REVISION_MODE_PERIOD_MS;
      // Timers can fire early, so a single check in each period could miss its due time.
      this.pollMs = REVISION_MODE_PERIOD_MS / SAMPLES_PER_PERIOD;
      this.#dueAtMs = nowMs + REVISION_MODE_PERIOD_MS;
      return;
    }
    this.#everyMs = Math.min(retention.ms, HOUR_MS);
    this.pollMs = Math.max(this.#everyMs / SAMPLES_PER_PERIOD, retention.ms / SAMPLES_MAX);
    this.#dueAtMs = nowMs + retention.ms;
  }

  /** Samples the revision. Returns the revision to compact to now, or 0 if no compaction is due. */
  poll(nowMs: number, revision: number): number {
    const oldest = this.#oldestToKeep(nowMs, revision);
    if (nowMs < this.#dueAtMs) return 0;
    this.#dueAtMs = nowMs + this.#everyMs;
    return Math.max(0, oldest);
  }

  #oldestToKeep(nowMs: number, revision: number): number {
    const retention = this.#retention;
    if (retention.kind === 'revisions') return revision - retention.count;
    this.#samples.push({ atMs: nowMs, revision });
    const old = this.#samples.findLastIndex(({ atMs }) => atMs <= nowMs - retention.ms);
    if (old > 0) this.#samples.splice(0, old);
    return old < 0 ? 0 : this.#samples[0]!.revision;
  }
}

/** Runs automatic compaction until the member stops. */
export function startAutoCompaction(member: Member): void {
  const { retention } = member.config;
  if (retention === null) return;
  const limit = new CompactionSchedule(retention, performance.now());
  const timer = setInterval(() => {
    const { driver, id, kv } = member;
    if (kv.isClosed) return;
    const revision = limit.poll(performance.now(), kv.store.revision);
    const isNewer = revision > Math.max(0, kv.store.compactRevision);
    if (isNewer && driver.leader === id) compact(member, revision);
  }, limit.pollMs).unref();
  void member.driver.closed.then(() => clearInterval(timer));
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
