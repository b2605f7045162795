// Process 1 of a container inherits the application's orphans. Node waits only for the processes that it has started, so each
// orphan would stay a zombie.

import type { ChildProcess } from 'node:child_process';
import { subscribe } from 'node:diagnostics_channel';
import { collectChild, firstEndedChild, hasLinuxCalls } from '../system/linux.ts';

/** Makes this process collect orphaned zombies if it is process 1. Call it before this process starts a child. */
export function collectOrphans(): void {
  if (process.pid !== 1 || !hasLinuxCalls()) return;
  const own = new Set<ChildProcess>();
  const collect = (): void => {
    for (let pid = firstEndedChild(); pid !== null; pid = firstEndedChild()) {
      // Node would never report the end of a child that is collected here. Its `exit` continues this loop.
      if (own.values().some(child => child.pid === pid)) return;
      collectChild(pid);
    }
  };
  subscribe('child_process', message => {
    const child = (message as { process: ChildProcess }).process;
    own.add(child);
    const forget = (): void => {
      own.delete(child);
      collect();
    };
    // A child that could not be started has only the second event.
    child.once('exit', forget).once('close', forget);
  });
  process.on('SIGCHLD', collect);
  collect();
}
