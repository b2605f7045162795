// Identifies the running task of the event loop, so that calls which were made together can be recognized.

import { nextTick } from 'node:process';
import { currentTask } from '../../node/transactions/tasks.ts';

let otherTask: object | null = null;

/**
 * Returns an object that stands for the running task. A task that Kontiki has not started ends when its promise reactions have
 * run.
 */
export function runningTask(): object {
  const known = currentTask() ?? otherTask;
  if (known !== null) return known;
  void Promise.resolve().then(() => nextTick(() => (otherTask = null)));
  return (otherTask = {});
}
