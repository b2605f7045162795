// A worker process that runs seeds for `kontiki sim` and reports each result to its parent. If a seed hangs or crashes
// the worker, the parent survives and knows which seed it was.

import { type SimResult, type SweepSummary, sweep, workloadFor } from '../../sim/index.ts';
import type { SimulateOptions } from '../../sim/types.ts';

/** A job from the parent: the seeds `first`, `first + step`, ... up to `last`. */
export interface SweepJob extends Omit<SimulateOptions, 'seed' | 'onTrace'> {
  readonly first: number;
  readonly last: number;
  readonly step: number;
  readonly twiceEvery: number;
}

export interface WorkerReport {
  /** The seed that has just been run. */
  readonly seed: number;
  readonly summary: SweepSummary;
  readonly cpuMinutes: number;
  /** Present if the run failed. */
  readonly failed?: SimResult;
}

// Simulations create many errors, and capturing their stack traces is slow. `kontiki sim --seed N` keeps them.
Error.stackTraceLimit = 0;

let stopped = false;

async function work({ first, last, step, twiceEvery, stack, plan }: SweepJob): Promise<void> {
  const createWorkload = workloadFor(stack ?? 'core');
  const options = { ...(stack === undefined ? {} : { stack }), ...(plan ? { plan } : {}) };
  const onSeed = async (result: SimResult, summary: SweepSummary) => {
    const { user, system } = process.cpuUsage();
    const failed = result.ok ? {} : { failed: result };
    const cpuMinutes = (user + system) / 60e6;
    process.send!({ seed: result.seed, summary, cpuMinutes, ...failed } satisfies WorkerReport);
    // A run blocks the event loop, so yield between runs to receive the parent's messages.
    await new Promise(resolve => setImmediate(resolve));
  };
  const isOver = () => stopped;
  await sweep({ first, last, step, createWorkload, ...options, twiceEvery, isOver, onSeed });
  process.disconnect();
}

// Ctrl-C reaches every process of the terminal; the parent decides what it means.
process.on('SIGINT', () => {});
process.on('disconnect', () => process.exit());
process.on('message', (message: SweepJob | 'stop') => {
  if (message === 'stop') stopped = true;
  else void work(message);
});
