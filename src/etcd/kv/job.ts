// Work on the store that runs in slices, one for each turn of the event loop. runSlice() asserts that each slice
// advances its job, because a job that repeats itself would hold up all later commands without any error.

import { compareBytes } from './bytes.ts';

/** The counters and keys that say how far a job has come. */
export type JobPosition = readonly (number | Uint8Array | null)[];

export interface Job<T> {
  /** Changes with each slice that does not finish the job. */
  readonly position: JobPosition;
  /** Works on about `budget` keys. Returns the result after the last slice, and null before. */
  step(budget: number): T | null;
}

/** Runs one slice of the job. Throws if the job has neither finished nor advanced, and calls it `name` in the error. */
export function runSlice<T>(job: Job<T>, budget: number, name = 'a job of the store'): T | null {
  const before = job.position;
  const result = job.step(budget);
  if (result === null && isSamePosition(before, job.position)) {
    throw new Error(`${name} made no progress in a slice, which is a bug in Kontiki`);
  }
  return result;
}

function isSamePosition(a: JobPosition, b: JobPosition): boolean {
  return a.length === b.length && a.every((part, i) => isSamePart(part, b[i]!));
}

function isSamePart(a: JobPosition[number], b: JobPosition[number]): boolean {
  if (a instanceof Uint8Array && b instanceof Uint8Array) return compareBytes(a, b) === 0;
  return a === b;
}
