// A task is one callback of the event loop with all the promise reactions and nextTick() callbacks that follow from it.
// No input arrives within a task, so a call in the task that has delivered a result directly follows that result.

import type { Clock } from '../../../core/base/clock.ts';

export interface Task {
  readonly beganAt: number;
}

let current: Task | null = null;

/** The running task, or null unless inOwnTask() has started it. */
export function currentTask(): Task | null {
  return current;
}

/**
 * Calls `run` in a new task of the event loop.
 * @param ended Called after the promise reactions that follow from `run`.
 */
export function inOwnTask(clock: Clock, run: (task: Task) => void, ended?: () => void): void {
  schedule(clock, () => run((current = { beganAt: clock.now() })));
  schedule(clock, () => {
    current = null;
    ended?.();
  });
}

function schedule(clock: Clock, run: () => void): void {
  if (clock.task) clock.task(run);
  else clock.after(0, run);
}
