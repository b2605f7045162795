// The shutdown of joinCluster()'s nodes on SIGTERM and SIGINT. One pair of handlers serves all nodes of the process.

import { constants } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { type Joined, processState } from './process-state.ts';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;
type Signal = (typeof SIGNALS)[number];

/** npm passes a Ctrl-C on to a process that the terminal has signalled too. */
const DUPLICATE_MS = 1000;
const REMIND_MS = 10_000;
/** Once the jobs have drained, a request that never ends may delay the handover and the last checkpoint this long. */
const REQUESTS_MS_MAX = 10_000;
const EXIT_MS = 100;

/** Installs or removes the handlers. Call it after each change of the joined nodes. */
export function updateSignalHandlers(): void {
  const state = processState();
  if (handled().length > 0) state.removeHandlers ??= install();
  else state.removeHandlers?.();
}

function handled(): Joined[] {
  const all = [...processState().joined.values()];
  return all.filter(({ options }) => options.handleSignals !== false);
}

function install(): () => void {
  let firstAt: number | null = null;
  let isEnding = false;
  const onSignal = (signal: Signal): void => {
    const isFirst = firstAt === null;
    firstAt ??= performance.now();
    if (isEnding) {
      if (signal === 'SIGINT' && performance.now() - firstAt > DUPLICATE_MS) endProcess(signal);
    } else if (!hasApplicationHandler(signal)) {
      isEnding = true;
      void Promise.allSettled(handled().map(close)).then(() => endProcess(signal));
    } else if (isFirst) void Promise.allSettled(handled().map(drain));
  };
  const onExit = (): void => {
    if (firstAt === null) return;
    for (const { log } of handled())
      log(
        'warn',
        'the process exits before its node has closed, which is a crash for the cluster. Await node.close() before process.exit(). Under `next start`, set NEXT_MANUAL_SIG_HANDLE=true.',
      );
  };
  const listeners = SIGNALS.map(signal => [signal, () => onSignal(signal)] as const);
  // First in the list, so that the application's once() handlers are still counted.
  for (const [signal, listener] of listeners) process.prependListener(signal, listener);
  process.on('exit', onExit);
  return () => {
    for (const [signal, listener] of listeners) process.off(signal, listener);
    process.off('exit', onExit);
    processState().removeHandlers = null;
  };
}

/** The package signal-exit, which many others use, acts only when it is alone, so each would wait for the other. */
function hasApplicationHandler(signal: Signal): boolean {
  const passive = [
    Reflect.get(globalThis, Symbol.for('signal-exit emitter')),
    Reflect.get(process, '__signal_exit_emitter__'),
  ].reduce((sum: number, emitter?: { count?: number }) => sum + (emitter?.count ?? 0), 0);
  return process.listenerCount(signal) > 1 + passive;
}

async function drain(joined: Joined): Promise<void> {
  const node = await joined.node;
  await node.drainJobs();
  await pause(REMIND_MS, undefined, { ref: false });
  if (node.isClosing) return;
  joined.log(
    'warn',
    'a signal has stopped the jobs, but the node is still open and keeps the process alive. The application has its own signal handler, so it must call node.close().',
  );
}

async function close(joined: Joined): Promise<void> {
  const node = await joined.node;
  const limit = node.drainJobs().then(() => pause(REQUESTS_MS_MAX));
  await Promise.race([Promise.allSettled(joined.closers.map(async run => run())), limit]);
  await node.close();
}

/** Ends the process as the signal would have without a handler. Process 1 ignores such a signal, and exits instead. */
function endProcess(signal: Signal): void {
  processState().removeHandlers?.();
  setTimeout(() => process.exit(128 + constants.signals[signal]), EXIT_MS);
  process.kill(process.pid, signal);
}
