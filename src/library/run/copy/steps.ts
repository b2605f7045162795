// Long work on files, as a generator that yields between its system calls. Those are synchronous, because a call through
// the thread pool costs several times as much.

import { setImmediate as nextTurn } from 'node:timers/promises';

export type Steps<T = void> = Generator<undefined, T>;

const SLICE_MS = 5;
const PROGRESS_MS = 10_000;

/** Lets the event loop run between slices of work, so that the node keeps answering its peers. */
export class TimeSlices {
  #until = performance.now() + SLICE_MS;

  get isDue(): boolean {
    return performance.now() >= this.#until;
  }

  async rest(): Promise<void> {
    await nextTurn();
    this.#until = performance.now() + SLICE_MS;
  }
}

export async function inSlices<T>(steps: Steps<T>): Promise<T> {
  for (const slices = new TimeSlices(); ;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (slices.isDue) await slices.rest();
  }
}

/** Limits the progress reports of long work to one in ten seconds. The first call that gets through comes after ten seconds. */
export function everyTenSeconds<T>(report: (value: T) => void): (value: T) => void {
  let nextAt = performance.now() + PROGRESS_MS;
  return value => {
    if (performance.now() < nextAt) return;
    nextAt = performance.now() + PROGRESS_MS;
    report(value);
  };
}
