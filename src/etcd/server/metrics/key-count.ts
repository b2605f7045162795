// The number of keys in the store. It is counted once, in steps, and follows the store's counters from then on.

import { emptyRangeRequest } from '../../api/kv-codec.ts';
import { runSlice } from '../../kv/job.ts';
import type { KvMachine } from '../../kv/kv-machine.ts';
import { isRefusal } from '../../kv/mvcc/store.ts';
import type { Caller, RequestScheduler, Step } from '../scheduling/request-scheduler.ts';

/** A range counts about twenty keys for each unit of its budget. */
const STEP_BUDGET = 200;
const ALL_KEYS = {
  ...emptyRangeRequest(),
  key: Uint8Array.of(0),
  rangeEnd: Uint8Array.of(0),
  countOnly: true,
};
const COUNTER: Caller = { isHeldUp: false };

export class KeyCount {
  readonly #kv: KvMachine;
  readonly #work: Pick<RequestScheduler, 'runJob'>;
  /** The store's `reloads` when the last count began. */
  #reloads = -1;
  /** The number of keys minus the store's `keysGained`; null until it is counted. */
  #base: number | null = null;

  constructor(kv: KvMachine, work: Pick<RequestScheduler, 'runJob'>) {
    this.#kv = kv;
    this.#work = work;
  }

  /** Null while a large store is being counted, after a start or a snapshot from the leader. */
  get(): number | null {
    const { counts } = this.#kv.store;
    if (this.#reloads !== counts.reloads && !this.#kv.isClosed) this.#count();
    return this.#base === null ? null : this.#base + counts.keysGained;
  }

  #count(): void {
    const { counts } = this.#kv.store;
    const { reloads, keysGained } = counts;
    this.#base = null;
    const job = this.#kv.startRange(ALL_KEYS);
    if (isRefusal(job)) return;
    this.#reloads = reloads;
    const step: Step = () => {
      if (this.#kv.isClosed || counts.reloads !== reloads) {
        job.abandon();
        return null;
      }
      const result = runSlice(job, STEP_BUDGET);
      if (result === null) return step;
      this.#base = result.count - keysGained;
      return null;
    };
    // Even a small store takes two steps: one to count and one to finish.
    if (step()?.()) this.#work.runJob(COUNTER, step);
  }
}
