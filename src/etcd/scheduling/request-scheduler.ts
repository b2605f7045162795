// All that callers ask for shares one budget of time in each turn of the event loop, so that
// between two turns heartbeats, the log and writes have theirs. What does not fit waits
// here, and the callers go on in turn, one small step each. So a caller that asks for very much waits
// for itself, and the others for one step of it.
//
//     work.hasTimeFor(caller)    a request is done at once, else it waits by work.begin(caller, run)
//     work.goOn(caller, step)    work of any length: a step returns the next one, or null at its end

/** Each turn: a fraction of the time between two heartbeats. */
const TURN_MS = 8;
/** A write takes four turns, so beside one, long work has only this much of each, or as much as the rest took. */
const BESIDE_WRITES_MS = 0.25;
/** When all that waits is held up by slow readers, they are looked at again after this time. */
const HELD_UP_MS = 10;

/** Does about half a millisecond of work and returns what is to be done next; null when all is done. */
export type Step = () => Step | null;

interface JobLine {
  readonly steps: Step[];
  /** The first of them is in progress: it holds what it has gathered, and goes on to its end. */
  hasBegun: boolean;
}

/** The connection that work is charged to. */
export interface Caller {
  /** Its earlier answers wait to be read by it: it gets no more large ones until then. */
  readonly isHeldUp: boolean;
}

export interface SchedulerClock {
  now(): number;
  /** Calls back in the next turn of the event loop. */
  nextTurn(run: () => void): void;
  later(run: () => void, ms: number): void;
}

const SYSTEM: SchedulerClock = {
  now: () => performance.now(),
  nextTurn: run => void setImmediate(run),
  later: (run, ms) => void setTimeout(run, ms).unref(),
};

export class RequestScheduler {
  /** Whether a caller waits for a write, or did a moment ago. */
  isWriting: () => boolean = () => false;
  #jobsEndedAt = 0;
  readonly #clock: SchedulerClock;
  /** What has not begun, and what goes on, by caller; the callers in the order of their turns. */
  readonly #requests = new Map<object, (() => void)[]>();
  readonly #jobs = new Map<Caller, JobLine>();
  /** Of this turn; 0 before it has done anything. */
  #endsAt = 0;
  #isScheduled = false;
  #deferred = 0;

  constructor(clock: SchedulerClock = SYSTEM) {
    this.#clock = clock;
  }

  /** Requests and jobs that wait for a later turn. */
  get waiting(): number {
    let count = 0;
    for (const line of this.#requests.values()) count += line.length;
    for (const { steps } of this.#jobs.values()) count += steps.length;
    return count;
  }

  /** How often something had to wait for a later turn. */
  get deferred(): number {
    return this.#deferred;
  }

  /** Whether a request of this caller is to be done now. If not, it waits by begin(). */
  hasTimeFor(caller: object): boolean {
    return !this.#requests.has(caller) && !this.#isOver();
  }

  /** Runs a request when its caller has its turn; those of one caller in their order. */
  begin(caller: object, run: () => void): void {
    this.#deferred += 1;
    const line = this.#requests.get(caller);
    if (line === undefined) this.#requests.set(caller, [run]);
    else line.push(run);
    this.#schedule();
  }

  /** The first step now if there is time; a caller's jobs come one after another. */
  goOn(caller: Caller, first: Step): void {
    const mayBegin = !this.#jobs.has(caller) && !caller.isHeldUp && !this.#isOver();
    const next = mayBegin ? first() : first;
    if (next === null) return;
    this.#deferred += 1;
    const line = this.#jobs.get(caller);
    if (line === undefined) this.#jobs.set(caller, { steps: [next], hasBegun: mayBegin });
    else line.steps.push(next);
    this.#schedule();
  }

  /** Whether this turn has had its time. The first question of a turn begins it. */
  #isOver(): boolean {
    const now = this.#clock.now();
    if (this.#endsAt === 0) {
      this.#endsAt = now + TURN_MS;
      this.#schedule();
    }
    return now >= this.#endsAt;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.nextTurn(() => this.#turn());
  }

  /** Requests first, for most are small; but they leave half of the time to what has begun. */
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
    return now + Math.max(BESIDE_WRITES_MS, now - this.#jobsEndedAt);
  }

  #runRequests(until: number): void {
    for (const [caller, line] of this.#requests) {
      if (this.#clock.now() >= until) return;
      const run = line.shift()!;
      // Behind the others, and gone before it runs: it may ask for more.
      this.#requests.delete(caller);
      if (line.length > 0) this.#requests.set(caller, line);
      run();
    }
  }

  /** False when nobody could go on. */
  #runJobs(until: number): boolean {
    let heldUp = 0;
    for (const [caller, line] of this.#jobs) {
      if (heldUp >= this.#jobs.size) return false;
      if (this.#clock.now() >= until) return true;
      this.#jobs.delete(caller);
      this.#jobs.set(caller, line);
      if (!line.hasBegun && caller.isHeldUp) {
        heldUp += 1;
        continue;
      }
      heldUp = 0;
      const next = line.steps[0]!();
      line.hasBegun = next !== null;
      if (next !== null) line.steps[0] = next;
      else line.steps.shift();
      if (line.steps.length === 0) this.#jobs.delete(caller);
    }
    return false;
  }
}
