// Runs steps before the listeners of SIGTERM and SIGINT. An application's listener may cut its connections or exit at once,
// and nothing but process.emit() comes before it.

import { isatty } from 'node:tty';

const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

/**
 * @param finish A signal reaches its listeners once this has resolved, and a repetition meanwhile is dropped. Ctrl-C does not wait.
 * @param onPass Called directly before a signal reaches its listeners.
 */
export function beforeSignal(finish: () => Promise<void>, onPass: () => void): void {
  const { emit } = process as { emit(...values: unknown[]): boolean };
  let phase: 'running' | 'finishing' | 'finished' = 'running';
  const intercept = (name: unknown, ...values: unknown[]): boolean => {
    if (name !== 'SIGTERM' && name !== 'SIGINT') return emit.call(process, name, ...values);
    const pass = (): boolean => {
      onPass();
      return emit.call(process, name, ...values);
    };
    // PM2 and Fly.io stop a process with SIGINT too.
    const isCtrlC = name === 'SIGINT' && isatty(0);
    if (isCtrlC || phase === 'finished') return pass();
    if (phase === 'finishing') return true;
    phase = 'finishing';
    void finish().then(() => {
      phase = 'finished';
      // The last listener may have been removed meanwhile, and the default action is then due.
      if (!pass()) process.kill(process.pid, name);
    });
    return true;
  };
  process.emit = intercept as typeof process.emit;
  // Node takes process.emit() for a signal when the first listener is added.
  for (const signal of SIGNALS) {
    const listeners = process.rawListeners(signal) as (() => void)[];
    process.removeAllListeners(signal);
    for (const listener of listeners) process.on(signal, listener);
  }
}
