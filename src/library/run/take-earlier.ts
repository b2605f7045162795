// Rule `data-kind`: opens the node in the launcher's folder that it has had with the other flag, and renames that folder only if the
// cluster's pointer allows the present flag.

import { setTimeout as pause } from 'node:timers/promises';
import { onAbort } from '../../core/base/abort.ts';
import type { Log } from '../../core/base/log.ts';
import type { EarlierFolder } from './folder/earlier-node.ts';
import { type RunNode, RunState, UnusableState } from './state/run-state.ts';

export interface EarlierContext {
  readonly hasDir: boolean;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Resolves to null if the signal has ended its wait. */
  openNode(dataDir: string): Promise<RunNode | null>;
}

const RETRY_MS = 1000;

/**
 * Makes an earlier launcher's folder this launcher's own, if its cluster allows the flag. Rejects if the flag is refused.
 * The folder then stays as it is, and also if the signal ends the wait.
 */
export async function takeEarlier(earlier: EarlierFolder, context: EarlierContext): Promise<void> {
  const { hasDir, log, signal } = context;
  const { path, target } = earlier;
  log(
    'info',
    `${path} has the data of a launcher, so this node asks that cluster whether it has one file or a folder. Start a majority of its members. If the folder belongs to another application, create the empty folder ${target}`,
  );
  const node = await context.openNode(earlier.dataDir);
  if (node === null) return;
  let isAllowed = false;
  try {
    const signalled = new Promise<void>(stop => onAbort(signal, stop));
    const checked = checkFlag(node, hasDir, signal).then(() => (isAllowed = true));
    await Promise.race([signalled, node.closed, checked]);
  } catch (error) {
    if (signal.aborted) return;
    if (!(error instanceof UnusableState)) throw error;
    throw new UnusableState(
      `${error.message} If ${path} belongs to another application, create the empty folder ${target}.`,
    );
  } finally {
    await node.close();
  }
  if (signal.aborted) return;
  if (!isAllowed) throw new UnusableState('the node has closed before its cluster has answered.');
  earlier.rename();
  log('info', `the launcher's folder ${path} is now ${target}`);
}

async function checkFlag(node: RunNode, hasDir: boolean, signal: AbortSignal): Promise<void> {
  await node.ready;
  for (;;) {
    try {
      return await new RunState(node).open(roster => roster, signal, hasDir);
    } catch (error) {
      if (error instanceof UnusableState || node.isClosing) throw error;
    }
    // A node that is out of service may be repaired.
    await pause(RETRY_MS, undefined, { signal });
  }
}
