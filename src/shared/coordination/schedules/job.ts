// One registered function of an embedded node: decides when this node asks for the schedule's lock, and runs under it.
//
// The lock alone keeps runs from overlapping. The table's assignment only spreads them: the assigned node asks for the
// lock at once, and the others after a delay, in case that node is gone or crashes during the run.

import { pause, type Timer, waitAtMost } from '../../../core/base/clock.ts';
import type { Turnstile } from '../../../core/base/pace.ts';
import { withLock } from '../locks/election.ts';
import { isHeld } from '../locks/lock.ts';
import type { Locks } from '../locks/log-locks.ts';
import { STOP_MS } from './execution.ts';
import type { Finish, HeldLock, RunParts } from './run-parts.ts';
import type { RunTaker } from './run-taker.ts';
import { type NextStep, Runner } from './runner.ts';
import type { Slots } from './slots.ts';
import { type Assignment, currentRun, lockNameOf, type Schedule } from './state.ts';

export interface JobHost {
  readonly locks: Locks;
  readonly taker: RunTaker;
  readonly slots: Slots;
  readonly steps: Turnstile;
  isStopped(): boolean;
  /** If present, a job ends as soon as it has no run to take or to stand by for, and then calls this. */
  onIdle?(name: string, job: Job): void;
}

/** How long the other nodes leave a run to its assigned node. At most the shortest TTL, so failover is not delayed. */
const STANDBY_MS = 1000;
/** How often that delay is repeated for a node that is busy starting other runs. Competing would only add load. */
const STANDBY_REPEATS_MAX = 10;
const RETRY_MS = 500;

export class Job {
  readonly runner: Runner;
  #parts: RunParts;
  readonly #host: JobHost;
  /** Settles when this node has stopped serving the schedule; null while there is nothing to run. */
  #serving: Promise<void> | null = null;
  #isRunning = false;
  /** The assignment to another node that this node is waiting on. The timer is null once the delay has passed. */
  #standby: { readonly assigned: Assignment; timer: Timer | null } | null = null;

  constructor(parts: RunParts, host: JobHost) {
    this.runner = new Runner(parts);
    this.#parts = parts;
    this.#host = host;
  }

  /** Later attempts use this function and these options. An attempt in progress continues. */
  replace(changed: Partial<Pick<RunParts, 'policy' | 'handler' | 'work' | 'onError'>>): void {
    this.#parts = { ...this.#parts, policy: this.runner.policy, ...changed };
    this.runner.replace(this.#parts);
  }

  /** Called whenever the schedule has changed, or this node may have become able to run it. */
  serve(schedule = this.#schedule): void {
    const { slots } = this.#host;
    if (schedule !== undefined) this.runner.noticeCancellation(schedule);
    const isWanted = this.#wantsLock(schedule);
    const isUnstarted = isWanted && currentRun(schedule)!.token === 0;
    // A node that waits for the lock only in case its holder crashes needs no slot yet.
    if (!isUnstarted && !this.#isRunning) slots.release(this);
    if (this.#serving !== null) return;
    if (!this.#hasRun(schedule)) this.#retire();
    if (!isWanted) return;
    if (!(isUnstarted ? slots.take(this) : slots.isFreeFor(this))) return;
    this.#serving = this.#lockAndRun().then(() => {
      this.#serving = null;
      this.serve();
    });
  }

  drain(reason: Error): Promise<void> | null {
    this.#endStandby();
    return this.runner.drain(reason);
  }

  /** Drains while the node stays open. A run without `drainMs` is left alone, because only close() may abort it. */
  async drainEarly(reason: Error): Promise<void> {
    const { clock } = this.#parts;
    const { policy } = this.runner;
    this.runner.isStopping = true;
    if (policy.drainMs === null || this.#serving === null) return;
    await this.drain(reason);
    await waitAtMost(clock, STOP_MS, this.#idle());
  }

  /** Drains, and waits as handle.stop() does. `onIdle` is called once the lock is released, which may be later. */
  stop(reason: Error, onIdle: () => void): Promise<void> {
    void this.drain(reason);
    return this.runner.stop(reason, this.#idle().then(onIdle));
  }

  /** Resolves when this node has no run of the schedule in progress, and has released the lock. */
  async #idle(): Promise<void> {
    await this.#serving;
  }

  hostEnded(): void {
    this.#endStandby();
    this.runner.hostEnded();
  }

  get #schedule(): Readonly<Schedule> | undefined {
    return this.#parts.table.get(this.#parts.name);
  }

  #retire(): void {
    if (this.#host.onIdle === undefined) return;
    // The wait queue for slots may still call serve(), when another Job has the schedule.
    this.runner.isStopping = true;
    this.#host.onIdle(this.#parts.name, this);
  }

  /** A run of a stored schedule is not taken before the table has assigned it. */
  #hasRun(schedule: Readonly<Schedule> | undefined): boolean {
    if (currentRun(schedule) === undefined || !this.runner.isFor(schedule)) return false;
    return schedule!.stored === undefined || !!schedule!.assigned;
  }

  /** Whether there is a run that this node may take, or should stand by for. Starts the standby delay if needed. */
  #wantsLock(schedule: Readonly<Schedule> | undefined): boolean {
    const hasWork = this.#hasRun(schedule) && this.#isOpen;
    const assigned = hasWork ? schedule!.assigned : null;
    if (!assigned || assigned.node === this.#parts.node) {
      this.#endStandby();
      return hasWork;
    }
    if (this.#standby?.assigned !== assigned) this.#beginStandby(assigned);
    return this.#standby!.timer === null;
  }

  get #isOpen(): boolean {
    return !this.runner.isStopping && !this.#host.isStopped();
  }

  #beginStandby(assigned: Assignment, repeats = 0): void {
    const { clock, table, policy } = this.#parts;
    const progress = table.workers.progressOf(assigned.node);
    // With a repeat, a crash is noticed after two delays. That must come before the holder's lock expires.
    const mayRepeat = repeats < STANDBY_REPEATS_MAX && policy.ttlMs >= 2 * STANDBY_MS;
    this.#endStandby();
    const timer = clock.after(STANDBY_MS, () => {
      if (mayRepeat && table.workers.progressOf(assigned.node) !== progress)
        return this.#beginStandby(assigned, repeats + 1);
      this.#standby!.timer = null;
      this.serve();
    });
    this.#standby = { assigned, timer };
  }

  #endStandby(): void {
    this.#standby?.timer?.cancel();
    this.#standby = null;
  }

  async #lockAndRun(): Promise<void> {
    const { handler, clock } = this.#parts;
    const { ttlMs } = handler?.policyOf(this.#schedule!) ?? this.#parts.policy;
    const { slots, steps } = this.#host;
    let step: NextStep = 'none';
    try {
      await steps.pass();
      step = (await this.#takeAndRun(ttlMs)) ?? (await this.#waitAndRun(ttlMs));
    } catch {
      // The node was closed or has failed, or the schedule was stopped in this process.
    }
    slots.release(this);
    // Pause, so that a run which can't be claimed does not cause a busy loop.
    if (step === 'none' && this.#wantsLock(this.#schedule)) await pause(clock, RETRY_MS);
  }

  /** Claims a free lock together with a run. Returns null if this node has to join the lock's wait queue instead. */
  async #takeAndRun(ttlMs: number): Promise<NextStep | null> {
    const { name } = this.#parts;
    const { taker, slots } = this.#host;
    if (!this.#wantsLock(this.#schedule) || !taker.mayTake(name, ttlMs) || !slots.take(this))
      return null;
    this.#isRunning = true;
    const mayRetry = () => this.#isOpen;
    const lock = await taker.take(name, ttlMs, mayRetry);
    if (isHeld(lock)) {
      const finish: Finish = end => taker.finish(lock, end, ttlMs);
      return withLock(lock, this.runner.signal, held => this.#runAll(held, ttlMs, finish));
    }
    await taker.untake(name, lock, ttlMs, mayRetry);
    this.#isRunning = false;
    // Another node may have the run, and waiting for its lock needs no slot.
    this.serve();
    return null;
  }

  async #waitAndRun(ttlMs: number): Promise<NextStep> {
    const { locks, steps } = this.#host;
    const { signal } = this.runner;
    const options = { ttlMs, waitMs: Number.POSITIVE_INFINITY, signal };
    const lock = await locks.lock(lockNameOf(this.#parts.name), options);
    await steps.pass();
    return withLock(lock, signal, held => this.#runAll(held, ttlMs));
  }

  /** @param finish Given if the first run has begun together with the lock. That run is executed or given back in any case. */
  async #runAll(lock: HeldLock, ttlMs: number, finish?: Finish): Promise<NextStep> {
    const { slots } = this.#host;
    let step: NextStep = 'continue';
    while (step === 'continue' && (finish || (this.#mayBegin() && slots.take(this)))) {
      this.#isRunning = true;
      step = await this.runner.runNext(lock, ttlMs, finish);
      finish = undefined;
      this.#isRunning = false;
      // Jobs that wait for a slot come before this schedule's next run.
      slots.release(this);
    }
    return step;
  }

  /** For the lock's holder. A run that still counts as in progress has lost its node, and is taken over at once. */
  #mayBegin(): boolean {
    const schedule = this.#schedule;
    const isLost = this.#hasRun(schedule) && currentRun(schedule)!.token !== 0;
    return this.#wantsLock(schedule) || (isLost && this.#isOpen);
  }
}
