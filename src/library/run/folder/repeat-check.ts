// Repeats a long check of the file system in the background, and keeps its problem in the verdict.

import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../core/base/errors.ts';
import type { ProblemName } from '../../../shared/health/report.ts';
import { type Steps, TimeSlices } from '../copy/steps.ts';
import type { FolderProblems } from './folder-problems.ts';

const CHECK_EVERY_MS = 2000;
/** The pause after each slice of a check, which leaves nine tenths of the time to the requests. */
const REST_MS = 45;
/** A check is repeated after this many times its duration, so it takes about a hundredth of the time. */
const REPEAT_FACTOR = 10;

/** A check that returns the detail of its problem, or null. */
type Check = () => Steps<string | null>;

/** Repeats the check until the signal is aborted. It never rejects, and its pauses do not keep the process alive. */
export async function repeatCheck(
  problems: FolderProblems,
  name: ProblemName,
  check: Check,
  signal: AbortSignal,
): Promise<void> {
  for (let tookMs = 0; !signal.aborted;) {
    const pauseMs = Math.max(CHECK_EVERY_MS, REPEAT_FACTOR * tookMs);
    await pause(pauseMs, null, { signal, ref: false }).catch(() => {});
    const begunAt = performance.now();
    const detail = await slowly(untilAborted(check(), signal)).catch(
      error => `The launcher can't rule that out: ${messageOf(error)}.`,
    );
    tookMs = performance.now() - begunAt;
    if (signal.aborted) return;
    if (detail === null) problems.clear(name);
    else problems.set(name, detail);
  }
}

/** The same steps, which throw once the signal is aborted. */
export function* untilAborted<T>(steps: Steps<T>, signal: AbortSignal): Steps<T> {
  for (;;) {
    // This also closes the file that the steps have open.
    if (signal.aborted) steps.throw(signal.reason);
    const step = steps.next();
    if (step.done) return step.value;
    yield;
  }
}

async function slowly<T>(steps: Steps<T>): Promise<T> {
  for (const slices = new TimeSlices(); ;) {
    const step = steps.next();
    if (step.done) return step.value;
    if (slices.isDue) await pause(REST_MS).then(() => slices.rest());
  }
}
