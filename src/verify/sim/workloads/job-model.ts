// The invariants of a schedule with timeouts, retries, manual runs, cancellations and competing definitions, as the
// scheduled function and an operator observe them.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { ScheduledRun } from '../../../shared/coordination/schedules/definition.ts';
import type { RunRecord, ScheduleInfo } from '../../../shared/coordination/schedules/info.ts';
import type { Judge } from '../oracles/judge.ts';

interface Plan {
  readonly retries: number;
  readonly retryDelayMs: number;
  /** Whether runNow() and cancel() are called. runNow() ends the delay of a retry. */
  readonly isOperated: boolean;
}

interface RunState {
  /** The start time of each attempt that has called the function. */
  readonly begun: Map<number, number>;
  /** The attempts that a history has shown as failed or timed out. */
  readonly failed: Set<number>;
  /** No attempt above this number may begin. */
  attemptMax: number;
}

export class JobModel {
  readonly #judge: Judge;
  readonly #plan: Plan;
  readonly #runs = new Map<string, RunState>();
  /** The keys that runNow() has returned, until their runs begin or may have been cancelled. */
  readonly #promised = new Set<string>();
  /** The largest token of a function that has timed out and still runs. */
  #abandonedToken = 0;
  #newestDue = 0;

  constructor(judge: Judge, plan: Plan) {
    this.#judge = judge;
    this.#plan = plan;
  }

  begins(node: NodeId, { key, attempt, token, due }: ScheduledRun, now: number): void {
    const { begun, attemptMax } = this.#run(key);
    this.#check(node, !begun.has(attempt), `${key} begins attempt ${attempt} twice`);
    this.#check(node, attempt <= attemptMax, `${key} begins attempt ${attempt} after its end`);
    this.#check(node, token > this.#abandonedToken, `${key} shares its token with a hung run`);
    begun.set(attempt, now);
    this.#promised.delete(key);
    this.#newestDue = Math.max(this.#newestDue, due.getTime());
  }

  /** A function was told of its timeout, and continues. */
  hangs({ token }: ScheduledRun): void {
    this.#abandonedToken = Math.max(this.#abandonedToken, token);
  }

  /** A function that ignores its timeout has had its time to stop. */
  timedOut(node: NodeId, { key }: ScheduledRun, hasFailed: boolean): void {
    this.#check(node, hasFailed, `${key} has timed out, but its node still waits for it`);
  }

  promised(key: string): void {
    if (this.#run(key).begun.size === 0) this.#promised.add(key);
  }

  /** cancel() is about to be called for this run. It may take effect whether or not it returns. */
  mayBeCancelled(key: string): void {
    this.#promised.delete(key);
    // A run that has "begun" is not promised again by a later runNow().
    this.#run(key).begun.set(0, 0);
  }

  /** `info` was read after cancel() had returned this run. Only an attempt that is in progress may still begin. */
  cancelled(node: NodeId, key: string, { running, retry }: ScheduleInfo): void {
    this.#check(node, retry?.key !== key, `${key} waits for a retry after it was cancelled`);
    this.#endsWith(node, key, running?.key === key ? running.attempt : null);
  }

  /** The definition in effect is one that a registered node has. */
  listed(node: NodeId, { cron, nodes }: ScheduleInfo): void {
    const isFollowed = !nodes?.length || nodes.some(one => one.cron === cron);
    this.#check(node, isFollowed, `the schedule follows "${cron}", which no node has`);
  }

  recorded(node: NodeId, history: readonly RunRecord[]): void {
    for (const record of history.toReversed()) {
      const { key, attempt, outcome } = record;
      if (outcome === 'done' || outcome === 'cancelled') this.#endsWith(node, key, attempt);
      if (outcome === 'failed' || outcome === 'timed-out') this.#failed(node, record);
    }
  }

  /** Whether a run due after `time` has begun, and so has every run that runNow() has queued. */
  isUpToDate(time: number): boolean {
    return this.#newestDue > time && this.#promised.size === 0;
  }

  #failed(node: NodeId, { key, attempt }: RunRecord): void {
    const { retries, retryDelayMs, isOperated } = this.#plan;
    const { failed, begun } = this.#run(key);
    failed.add(attempt);
    // Earlier failures may have left the history unseen, so this count is a lower bound.
    const count = [...failed].filter(other => other <= attempt).length;
    if (count > retries) this.#endsWith(node, key, attempt);
    const waitedMs = (begun.get(attempt + 1) ?? Number.POSITIVE_INFINITY) - begun.get(attempt)!;
    const hasWaited = isOperated || waitedMs >= retryDelayMs * 2 ** (count - 1) - 1;
    this.#check(node, hasWaited, `${key} is retried ${waitedMs} ms after attempt ${attempt} began`);
  }

  /** @param attempt The last attempt; null if the run is over, however many attempts it had. */
  #endsWith(node: NodeId, key: string, attempt: number | null): void {
    const run = this.#run(key);
    const newest = Math.max(0, ...run.begun.keys());
    run.attemptMax = Math.min(run.attemptMax, attempt ?? newest);
    this.#check(node, newest <= run.attemptMax, `${key} began attempt ${newest} after its end`);
  }

  #run(key: string): RunState {
    const fresh = { begun: new Map(), failed: new Set<number>(), attemptMax: Infinity };
    const run = this.#runs.get(key) ?? fresh;
    this.#runs.set(key, run);
    return run;
  }

  #check(node: NodeId, holds: boolean, text: string): void {
    this.#judge.check('due', node, holds, () => text);
  }
}
