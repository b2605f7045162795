// A Vitest setup file that measures the processor time of each test file, for run-summary.ts.

import { existsSync, readFileSync } from 'node:fs';
import { afterAll } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    processorMs?: number;
  }
}

const STAT = '/proc/self/stat';
const MS_PER_TICK = 10;

/** Includes the child processes that have ended, where the system reports them. */
function processorMs(): number {
  const { user, system } = process.cpuUsage();
  const own = (user + system) / 1000;
  if (!existsSync(STAT)) return own;
  const fields = readFileSync(STAT, 'utf8').split(') ').at(-1)!.split(' ');
  const [childrenUser, childrenSystem] = fields.slice(13, 15).map(Number);
  return own + (childrenUser! + childrenSystem!) * MS_PER_TICK;
}

const before = processorMs();
// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a pattern as the first parameter
afterAll(({}, file) => {
  file.meta.processorMs = processorMs() - before;
});
