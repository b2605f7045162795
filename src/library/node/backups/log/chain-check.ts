// The leader's periodic checks of the chain that it continues. They notice files that were removed, and files that a clone
// of the cluster has added. The uploader's next attempt then decides what to do.

import type { Clock } from '../../../../core/base/clock.ts';
import type { LogIndex } from '../../../../core/engine/raft/types.ts';
import type { Lineage } from '../../../../core/members/lineage.ts';
import type { LogPoint } from './chain.ts';
import { surveyChain } from './chain-end.ts';
import type { OwnHistory } from './own-history.ts';
import type { StoredLog, UseLog } from './stored-log.ts';
import type { UploadQueue } from './upload-queue.ts';

export interface CheckHost {
  readonly clock: Clock;
  readonly own: OwnHistory;
  readonly useLog: UseLog;
  lineage(): Lineage;
  /** Brings the records of forks up to date. */
  recordForks(log: StoredLog): Promise<void>;
  /** The chain can't be continued as it is. `lacked` are the stored points that this node has not applied. */
  doubt(lacked: readonly LogPoint[]): void;
}

const WHOLE_EVERY_MS = 300_000;
/** A directory lists all its names each time, so the pause is also a multiple of the last check's duration. */
const END_EVERY = { minMs: 10_000, maxMs: 60_000, durations: 50 };

export class ChainCheck {
  readonly #host: CheckHost;
  readonly #queue: UploadQueue;
  #wholeAt: number;
  #endAt: number;
  /** The stored index at each of the last two checks of the end. A clone's segment may end before this node's last one. */
  #checkedUpTo: readonly LogIndex[];

  constructor(host: CheckHost, queue: UploadQueue) {
    this.#host = host;
    this.#queue = queue;
    this.#wholeAt = host.clock.now() + WHOLE_EVERY_MS;
    this.#endAt = host.clock.now() + END_EVERY.minMs;
    this.#checkedUpTo = [queue.stored.index];
  }

  checkWholeSoon(): void {
    this.#wholeAt = 0;
  }

  /** Starts the checks that are due. One that fails proves nothing. */
  tick(): void {
    const now = this.#host.clock.now();
    if (now >= this.#wholeAt) void this.#checkWhole();
    if (now >= this.#endAt) void this.checkEnd();
  }

  /** Looks for segments of a clone, which continues this chain if it has all that was stored. */
  async checkEnd(): Promise<void> {
    const { clock, own, useLog, doubt } = this.#host;
    const { chain, stored } = this.#queue;
    const { minMs, maxMs, durations } = END_EVERY;
    const began = clock.now();
    this.#endAt = Number.POSITIVE_INFINITY;
    const from = this.#checkedUpTo[0]! + 1;
    const segments = await useLog(log => log.list(chain, from), maxMs).catch(() => null);
    this.#endAt = clock.now() + Math.min(Math.max(minMs, durations * (clock.now() - began)), maxMs);
    if (segments === null) return;
    this.#checkedUpTo = [this.#checkedUpTo.at(-1)!, stored.index];
    const lacked = segments.map(({ last }) => last).filter(point => own.lacks(point));
    if (lacked.length > 0) doubt(lacked);
  }

  async #checkWhole(): Promise<void> {
    const { clock, own, useLog, doubt, lineage, recordForks } = this.#host;
    const { chain, stored } = this.#queue;
    this.#wholeAt = Number.POSITIVE_INFINITY;
    await useLog(async log => {
      const { end, points } = await surveyChain(log, { chain, own, lineage: lineage(), near: 0 });
      const lacked = points.filter(point => own.lacks(point));
      if (typeof end === 'string' || end.last.index < stored.index || lacked.length > 0)
        return doubt(lacked);
      await recordForks(log);
    }).catch(() => {});
    this.#wholeAt = clock.now() + WHOLE_EVERY_MS;
  }
}
