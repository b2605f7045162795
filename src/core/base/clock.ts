// Injectable time and randomness. Production passes the monotonic clock, the simulator a virtual one.

export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Monotonic milliseconds from an arbitrary start; fractions allowed. */
  now(): number;
  /**
   * Wall-clock milliseconds, which keep running while the machine is suspended, and may jump. Without this method lease
   * reads are off, and each read contacts a quorum.
   */
  wall?(): number;
  /** Milliseconds of CPU time used so far. It distinguishes a slow command from a busy machine, for warnings only. */
  cpu?(): number;
  /** Calls `fire` once, not before `delayMs` from now. */
  after(delayMs: number, fire: () => void): Timer;
  /** Calls `run` at the end of this event loop turn, after all input that has already arrived was delivered. */
  endOfTurn(run: () => void): void;
  /**
   * Calls `run` soon and in the order of these calls, after all promise reactions of the callback before it. Without this
   * method, a timer does that.
   */
  task?(run: () => void): void;
  /** Captures the caller's asynchronous context, on a platform that has one. */
  captureContext?(): InContext;
}

/** Calls `run` in a captured asynchronous context. */
export type InContext = <R>(run: () => R) => R;

const withoutContext: InContext = run => run();

/** The caller's context, for a callback that is called later. */
export function contextOf(clock: Clock): InContext {
  return clock.captureContext?.() ?? withoutContext;
}

/** Wall-clock time, or monotonic time on a clock that has none. */
export function wallOf(clock: Pick<Clock, 'now' | 'wall'>): number {
  return clock.wall?.() ?? clock.now();
}

export function pause(clock: Pick<Clock, 'after'>, ms: number): Promise<void> {
  return new Promise(resolve => void clock.after(ms, resolve));
}

/** Calls `fire` at this interval, until the timer is cancelled. */
export function every(clock: Pick<Clock, 'after'>, ms: number, fire: () => void): Timer {
  const repeat = (): void => {
    timer = clock.after(ms, repeat);
    fire();
  };
  let timer = clock.after(ms, repeat);
  return { cancel: () => timer.cancel() };
}

/** Resolves when `work` has settled, or after `ms`. Leaves no timer running. */
export function waitAtMost(
  clock: Pick<Clock, 'after'>,
  ms: number,
  work: Promise<unknown>,
): Promise<void> {
  return new Promise(resolve => {
    const timer = clock.after(ms, resolve);
    const end = () => {
      timer.cancel();
      resolve();
    };
    work.then(end, end);
  });
}

/** A source of random numbers that are uniform in [0, 1). */
export type Random = () => number;

/** A random 53-bit id, never 0. */
export function randomId(random: Random): number {
  return 1 + Math.floor(random() * (Number.MAX_SAFE_INTEGER - 1));
}
