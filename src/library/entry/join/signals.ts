// The shutdown of joinCluster()'s nodes on SIGTERM, SIGINT and SIGUSR2, and when a worker of node:cluster is disconnected.
// One set of handlers serves all nodes of the process.

import cluster from 'node:cluster';
import { constants } from 'node:os';
import { setTimeout as pause } from 'node:timers/promises';
import { inspect } from 'node:util';
import { KontikiError } from '../../../core/base/errors.ts';
import { type Joined, processState } from './process-state.ts';

/** nodemon restarts a program with SIGUSR2, which ends a process that has no handler for it. */
const SIGNALS = ['SIGTERM', 'SIGINT', 'SIGUSR2'] as const;
type Signal = (typeof SIGNALS)[number];

/** npm passes a Ctrl-C on to a process that the terminal has signalled too. */
const DUPLICATE_MS = 1000;
const REMIND_MS = 10_000;
/** The time for which a request that never ends may delay the handover and the last checkpoint, once the jobs have drained. */
export const REQUESTS_MS_MAX = 10_000;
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
  let closing: Promise<unknown> | undefined;
  const closeAll = () => (closing ??= Promise.allSettled(handled().map(close)));
  const isShuttingDown = () => firstAt !== null || closing !== undefined;
  const onSignal = (signal: Signal): void => {
    // An application that handles SIGUSR2 may reopen its log on it, and continue.
    if (signal === 'SIGUSR2' && hasApplicationHandler(signal)) return;
    const isFirst = firstAt === null;
    firstAt ??= performance.now();
    if (isEnding) {
      if (signal === 'SIGINT' && performance.now() - firstAt > DUPLICATE_MS) endProcess(signal);
    } else if (!hasApplicationHandler(signal)) {
      isEnding = true;
      void closeAll().then(() => endProcess(signal));
    } else if (isFirst) void Promise.allSettled(handled().map(drain));
  };
  const onDisconnect = (): void => {
    const worker = cluster.worker!;
    if (!worker.exitedAfterDisconnect) {
      // The primary is gone. Without this flag, Node calls process.exit() right after the event.
      worker.exitedAfterDisconnect = true;
      void closeAll().then(() => process.exit());
    } else if (firstAt === null) void closeAll();
  };
  const onUncaught = (error: unknown): void => {
    // The drain refuses a late lock() before the node closes.
    const isRefusal = closing !== undefined && isStopped(error);
    const joined = handled().find(({ opened }) => isRefusal || opened?.isClosing);
    if (joined !== undefined && isShuttingDown()) survive(error, joined);
  };
  const onExit = (): void => {
    if (!isShuttingDown()) return;
    for (const { log } of handled())
      log(
        'warn',
        'the process exits before its node has closed, which is a crash for the cluster. Await node.close() before process.exit(). Under `next start`, set NEXT_MANUAL_SIG_HANDLE=true.',
      );
  };
  const listeners = SIGNALS.map(signal => [signal, () => onSignal(signal)] as const);
  // First in the list, so that the application's once() handlers are still counted.
  for (const [signal, listener] of listeners) process.prependListener(signal, listener);
  process.on('exit', onExit).on('uncaughtExceptionMonitor', onUncaught);
  cluster.worker?.on('disconnect', onDisconnect);
  return () => {
    for (const [signal, listener] of listeners) process.off(signal, listener);
    process.off('exit', onExit).off('uncaughtExceptionMonitor', onUncaught);
    cluster.worker?.off('disconnect', onDisconnect);
    processState().removeHandlers = null;
  };
}

/** A closing node fails the application's calls. If such an error ended the process, the last checkpoint would be lost. */
function survive(error: unknown, { log }: Joined): void {
  if (process.listenerCount('uncaughtException') > 0) return;
  process.once('uncaughtException', () => {
    if (isStopped(error)) return;
    process.exitCode = 1;
    log('error', `the node continues to close after an uncaught error: ${inspect(error)}`);
  });
}

function isStopped(error: unknown): boolean {
  return error instanceof KontikiError && error.code === 'STOPPED';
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
  joined.stopWaiting();
  const node = await joined.node;
  await node.drainJobs();
  await pause(REMIND_MS, undefined, { ref: false });
  if (node.isClosing) return;
  joined.log(
    'warn',
    'a signal has stopped the jobs, but the node is still open and keeps the process alive. The application has its own signal handler, so it must call node.close() once its requests have finished.',
  );
}

async function close(joined: Joined): Promise<void> {
  joined.stopWaiting();
  const node = await joined.node;
  const done = new AbortController();
  const { requestsMs = REQUESTS_MS_MAX } = joined;
  const limit = node.drainJobs().then(() => pause(requestsMs, null, { signal: done.signal }));
  node.beginLockDrain(joined.hasDefaultDrain);
  await Promise.race([Promise.allSettled(joined.closers.map(async run => run())), limit]);
  await node.finishLockDrain();
  // A disconnected worker ends only when it has no timers.
  done.abort();
  await node.close();
}

/** Ends the process as the signal would have without a handler. Process 1 ignores such a signal, and exits instead. */
function endProcess(signal: Signal): void {
  processState().removeHandlers?.();
  setTimeout(() => process.exit(128 + constants.signals[signal]), EXIT_MS);
  process.kill(process.pid, signal);
}
