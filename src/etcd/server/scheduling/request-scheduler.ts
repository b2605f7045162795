// Fair scheduling of client work. All requests share one time budget per turn of the event loop, which leaves time for
// heartbeats, the log and writes. Work that does not fit is queued per caller and served round-robin, one small step at
// a time. A heavy caller therefore delays mostly itself.
//
//     work.hasTimeFor(caller)     true if a request may run now; otherwise queue it with work.enqueue(caller, run)
//     work.runJob(caller, step)   work of any length: each step returns the next one, or null at the end

/** The time budget per turn: a fraction of the heartbeat interval. */
const TURN_MS = 8;
/**
 * While writes are in flight, jobs get only this much of each turn, or as long as the other work took. A write takes
 * four turns, so longer turns would multiply its latency.
 */
const JOB_MS_DURING_WRITES = 0.25;
/**
 * During writes a step of a long job counts as at least this long, because sending what it has copied takes time too. A
 * job's last step counts only as long as it takes: it may be one small event for one of thousands of watch streams.
 */
const STEP_MS_MIN = 0.25;
/** The polling interval when every queued job is blocked by a slow reader. */
const HELD_UP_MS = 10;

/** Does about half a millisecond of work and returns what is to be done next; null when all is done. */
export type Step = () => Step | null;

interface JobQueue {
  readonly steps: Step[];
  /** Whether the first job has started. It holds memory, so it runs to its end even if the caller is blocked. */
  hasBegun: boolean;
}

/** The connection that work is charged to. */
export interface Caller {
  /** True while the caller has not read its earlier responses. No new job starts for it until then. */
  readonly isHeldUp: boolean;
}

/**
 * The caller for work that any connection may wait for, such as reading the history for watches. Its job gets half of
 * the time for jobs. With one step a round, it would get less the more connections depend on it.
 */
export const ALL_CALLERS: Caller = { isHeldUp: false };

export interface SchedulerClock {
  now(): number;
  /** Calls back in the next turn of the event loop. */
  nextTurn(run: () => void): void;
  later(run: () => void, ms: number): void;
}

export class RequestScheduler {
  /** Whether a caller waits for a write, or did a moment ago. */
  isWriting: () => boolean = () => false;
  /** Receives the error of a queued request or of a step, whose job then ends. */
  onError: (error: unknown) => void = error => {
    throw error;
  };
  #jobsEndedAt = 0;
  /** How long the round-robin runs before ALL_CALLERS has its next step. */
  #owedMs = 0;
  readonly #clock: SchedulerClock;
  /** The queued requests and jobs of each caller. The maps' order is the round-robin order. */
  readonly #requests = new Map<object, (() => void)[]>();
  readonly #jobs = new Map<Caller, JobQueue>();
  /** The end of this turn's budget, or 0 before any work in this turn. */
  #endsAt = 0;
  #isScheduled = false;
  #deferred = 0;

  constructor(clock: SchedulerClock) {
    this.#clock = clock;
  }

  /** Requests and jobs that wait for a later turn. */
  get waiting(): number {
    let count = 0;
    for (const queue of this.#requests.values()) count += queue.length;
    for (const { steps } of this.#jobs.values()) count += steps.length;
    return count;
  }

  /** How often something had to wait for a later turn. */
  get deferred(): number {
    return this.#deferred;
  }

  /** Whether a request of this caller may run now. If not, queue it with enqueue(). */
  hasTimeFor(caller: object): boolean {
    return !this.#requests.has(caller) && !this.#isBudgetSpent();
  }

  /** Queues a request. The requests of one caller run in order. */
  enqueue(caller: object, run: () => void): void {
    this.#deferred += 1;
    const queue = this.#requests.get(caller);
    if (queue === undefined) this.#requests.set(caller, [run]);
    else queue.push(run);
    this.#schedule();
  }

  /** Runs a job in steps, starting now if there is time. The jobs of one caller run one after another. */
  runJob(caller: Caller, first: Step): void {
    const mayBegin = !this.#jobs.has(caller) && !caller.isHeldUp && !this.#isBudgetSpent();
    const next = mayBegin ? this.#run(first) : first;
    if (next === null) return;
    this.#deferred += 1;
    const queue = this.#jobs.get(caller);
    if (queue === undefined) this.#jobs.set(caller, { steps: [next], hasBegun: mayBegin });
    else queue.steps.push(next);
    this.#schedule();
  }

  /** Whether this turn's budget is used up. The first call in a turn starts the budget. */
  #isBudgetSpent(): boolean {
    const now = this.#clock.now();
    if (this.#endsAt === 0) {
      this.#endsAt = now + TURN_MS;
      this.#schedule();
    }
    return now >= this.#endsAt;
  }

  #run<T>(work: () => T): T | null {
    try {
      return work();
    } catch (error) {
      this.onError(error);
      return null;
    }
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.nextTurn(() => this.#turn());
  }

  /** Runs requests first, because most are small, but leaves half of the budget to jobs. */
  #turn(): void {
    this.#isScheduled = false;
    this.#endsAt = 0;
    if (this.#requests.size === 0 && this.#jobs.size === 0) return;
    const startedAt = this.#clock.now();
    // Requests that arrive before the next turn get the rest of this budget.
    this.#endsAt = startedAt + TURN_MS;
    this.#runRequests(startedAt + (this.#jobs.size > 0 ? TURN_MS / 2 : TURN_MS));
    const hasWorked = this.#runJobs(Math.min(startedAt + TURN_MS, this.#fairEnd()));
    this.#jobsEndedAt = this.#clock.now();
    if (this.#requests.size > 0 || hasWorked || this.#jobs.size === 0) return this.#schedule();
    this.#endsAt = 0;
    this.#clock.later(() => this.#schedule(), HELD_UP_MS);
  }

  #fairEnd(): number {
    if (!this.isWriting()) return Number.POSITIVE_INFINITY;
    const now = this.#clock.now();
    return now + Math.max(JOB_MS_DURING_WRITES, now - this.#jobsEndedAt);
  }

  #runRequests(until: number): void {
    for (const [caller, queue] of this.#requests) {
      if (this.#clock.now() >= until) return;
      const run = queue.shift()!;
      // Move the caller to the back before running the request, which may queue more work.
      this.#requests.delete(caller);
      if (queue.length > 0) this.#requests.set(caller, queue);
      this.#run(run);
    }
  }

  /** Runs job steps until `until`. Returns true if time ran out, and false if no job can proceed. */
  #runJobs(until: number): boolean {
    let heldUp = 0;
    let endsAt = until;
    const stepMsMin = this.isWriting() ? STEP_MS_MIN : 0;
    const round = this.#jobs.keys();
    while (heldUp < this.#jobs.size) {
      const startedAt = this.#clock.now();
      if (startedAt >= endsAt) return true;
      const isExtra = this.#owedMs <= 0 && this.#jobs.has(ALL_CALLERS);
      const caller = isExtra ? ALL_CALLERS : round.next().value!;
      const queue = this.#jobs.get(caller)!;
      this.#jobs.delete(caller);
      this.#jobs.set(caller, queue);
      if (!queue.hasBegun && caller.isHeldUp) {
        heldUp += 1;
        continue;
      }
      heldUp = 0;
      const next = this.#run(queue.steps[0]!);
      const tookMs = this.#clock.now() - startedAt;
      const countedMs = next === null ? tookMs : Math.max(tookMs, stepMsMin);
      endsAt -= countedMs - tookMs;
      this.#owedMs = isExtra ? countedMs : this.#owedMs - countedMs;
      queue.hasBegun = next !== null;
      if (next !== null) queue.steps[0] = next;
      else queue.steps.shift();
      if (queue.steps.length === 0) this.#jobs.delete(caller);
    }
    return false;
  }
}
