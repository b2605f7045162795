// Waiting and progress lines for the scenarios.

import { loadavg } from 'node:os';
import { pause, until } from '../../support/process-wait.ts';

/** Twenty pods need minutes to start on a busy machine with two cores. */
export const TIMEOUT_SECONDS = 420;

/** Like until(), for conditions that start a process each time. */
export function eventually<T>(what: string, condition: () => T | Promise<T>) {
  return until(what, () => pause(1000).then(condition), TIMEOUT_SECONDS * 1000);
}

export async function step<T>(name: string, work: () => T | Promise<T>): Promise<T> {
  const since = Date.now();
  const result = await work();
  const seconds = Math.round((Date.now() - since) / 1000);
  const time = new Date().toISOString().slice(11, 19);
  console.log(`${time} ${name}: ${seconds} s, load ${Math.round(loadavg()[0]!)}`);
  return result;
}
