// The read operations shared by the live store and its frozen views.

import { type ErrorStatus, etcdErrors } from '../../api/errors.ts';
import type { RangeRequest } from '../../api/kv.ts';
import type { RangeResult } from '../../api/results.ts';
import type { Snapshot, View } from '../backend/backend.ts';
import { SharedSnapshot } from '../backend/shared-snapshot.ts';
import type { OperationCounts } from '../operation-counts.ts';
import { RangeJob, type RangePlan, rangeOne } from './range.ts';
import type { RangeCache } from './range-cache.ts';
import { ResponseBudget } from './response-budget.ts';

export abstract class StoreReads {
  abstract readonly view: View;
  abstract readonly rangeCache: RangeCache;
  /** The revision that reads see as the current one. */
  abstract readonly readRevision: number;
  /** -1 before the first compaction. */
  abstract readonly compactRevision: number;
  abstract readonly counts: OperationCounts;
  /** A view that stays as it is now. */
  abstract pin(): Snapshot;

  range(request: RangeRequest): RangeResult | ErrorStatus {
    const plan = this.#plan(request);
    if ('text' in plan) return plan;
    if (request.rangeEnd.length === 0) return rangeOne(this.view, plan);
    return this.#job(plan).step(Infinity)!;
  }

  /** A range that is to be evaluated in slices; writes may go on between them. */
  startRange(request: RangeRequest, responseBudget?: ResponseBudget): RangeJob | ErrorStatus {
    const plan = this.#plan(request);
    return 'text' in plan ? plan : this.#job(plan, responseBudget);
  }

  /** Like startRange(), but does not count the keys beyond the limit. */
  startPage(request: RangeRequest, responseBudget?: ResponseBudget): RangeJob | ErrorStatus {
    const plan = this.#plan(request);
    return 'text' in plan ? plan : this.#job({ ...plan, isPage: true }, responseBudget);
  }

  /** Whether a read at a revision named by a client inside of a transaction is possible. */
  checkRevision(revision: number): ErrorStatus | null {
    return revision === 0 ? null : this.#checkReadable(revision);
  }

  #plan(request: RangeRequest): RangePlan | ErrorStatus {
    this.counts.ranges++;
    const current = this.readRevision;
    const revision = request.revision > 0 ? request.revision : current;
    const error = this.#checkReadable(revision);
    if (error !== null) return error;
    const isNewest = revision === current;
    return { request, revision, isNewest, headerRevision: current, isPage: false };
  }

  #job(plan: RangePlan, responseBudget = new ResponseBudget(Infinity)): RangeJob {
    return new RangeJob(plan, this, responseBudget);
  }

  #checkReadable(revision: number): ErrorStatus | null {
    if (revision > this.readRevision) return etcdErrors.futureRevision;
    return revision < this.compactRevision ? etcdErrors.compacted : null;
  }
}

/** A point-in-time view of a store between two commands. It must be released, because it pins disk space. */
export class FrozenStore extends StoreReads {
  override readonly view: Snapshot;
  override readonly rangeCache: RangeCache;
  override readonly readRevision: number;
  override readonly compactRevision: number;
  override readonly counts: OperationCounts;
  readonly #snapshot: SharedSnapshot;

  constructor(store: StoreReads) {
    super();
    this.#snapshot = new SharedSnapshot(store.pin());
    this.view = this.#snapshot.share();
    this.rangeCache = store.rangeCache;
    this.readRevision = store.readRevision;
    this.compactRevision = store.compactRevision;
    this.counts = store.counts;
  }

  override pin(): Snapshot {
    return this.#snapshot.share();
  }

  /** Releases the view. Reads that have already started may continue. */
  release(): void {
    this.view.release();
  }
}
