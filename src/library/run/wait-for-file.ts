// Rule `set-aside`: waits for another launcher to release the file, as when a deploy starts the new container before it stops the old.

import { setTimeout as pause } from 'node:timers/promises';
import type { Log } from '../../core/base/log.ts';
import { PathInUse } from './file/path-record.ts';

const POLL_MS = 100;
const REMIND_MS = 30_000;

export interface FileWait {
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Is called once, if there is a wait. */
  onWait(): Promise<void>;
}

/** Repeats `take` until no other launcher holds the path. Resolves to null if the signal ends the wait. */
export async function waitForFile<T>(take: () => T, wait: FileWait): Promise<T | null> {
  for (let logAt = 0; !wait.signal.aborted; await pause(POLL_MS)) {
    let problem: string;
    try {
      return take();
    } catch (error) {
      if (!(error instanceof PathInUse)) throw error;
      problem = error.message;
    }
    if (performance.now() < logAt) continue;
    if (logAt === 0) await wait.onWait();
    logAt = performance.now() + REMIND_MS;
    wait.log(
      'warn',
      `${problem}, so this one waits. Stop it, and this one takes over. If both are meant to run, give each its own --dir or --file, and tell its application that path`,
    );
  }
  return null;
}
