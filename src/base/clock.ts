// Time and chance, as arguments. Production passes the monotonic clock, the simulator its virtual one.

export interface Timer {
  cancel(): void;
}

export interface Clock {
  /** Monotonic milliseconds from an arbitrary start; fractions allowed. */
  now(): number;
  /**
   * Milliseconds on a clock that goes on while the machine is suspended. It may jump. Without it there
   * are no lease reads: each read asks a quorum.
   */
  wall?(): number;
  /** Calls `fire` once, not before `delayMs` from now. */
  after(delayMs: number, fire: () => void): Timer;
  /** Calls `run` once all input that has already arrived was handed in: the end of this turn. */
  endOfTurn(run: () => void): void;
}

/** Wall-clock time, or monotonic time on a clock that has none. */
export function wallOf(clock: Pick<Clock, 'now' | 'wall'>): number {
  return clock.wall?.() ?? clock.now();
}

export function pause(clock: Pick<Clock, 'after'>, ms: number): Promise<void> {
  return new Promise(resolve => void clock.after(ms, resolve));
}

/** Uniform in [0, 1). */
export type Random = () => number;

/** 53 bits, never 0. */
export function randomId(random: Random): number {
  return 1 + Math.floor(random() * (Number.MAX_SAFE_INTEGER - 1));
}
