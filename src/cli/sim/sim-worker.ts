// A worker process that runs seeds for `kontiki sim` and reports each result to its parent. If a seed hangs or crashes
// the worker, the parent survives and knows which seed it was.

import {
  emptySummary,
  merge,
  type SimResult,
  type SweepSummary,
  sweep,
  workloadFor,
} from '../../verify/sim/simulator.ts';
import { type Mix, variantOf } from './sim-mix.ts';

/** A job from the parent: the seeds `first`, `first + step`, ... up to `last`. */
export interface SweepJob {
  readonly mix: Mix;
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

async function work({ first, last, step, twiceEvery, mix }: SweepJob): Promise<void> {
  let summary = emptySummary();
  const onSeed = async (result: SimResult, ofSeed: SweepSummary) => {
    summary = merge(summary, ofSeed);
    const { user, system } = process.cpuUsage();
    const failed = result.ok ? {} : { failed: result };
    const cpuMinutes = (user + system) / 60e6;
    process.send!({ seed: result.seed, summary, cpuMinutes, ...failed } satisfies WorkerReport);
    // A run blocks the event loop, so yield between runs to receive the parent's messages.
    await new Promise(resolve => setImmediate(resolve));
  };
  for (let seed = first; seed <= last && !stopped; seed += step) {
    const { stack = 'core', plan } = variantOf(mix, seed);
    const runsTwice = (summary.seeds + 1) % twiceEvery === 0;
    const run = { first: seed, last: seed, stack, plan, createWorkload: workloadFor(stack) };
    await sweep({ ...run, twiceEvery: runsTwice ? 1 : 0, onSeed });
  }
  process.disconnect!();
}

// Ctrl-C reaches every process of the terminal; the parent decides what it means.
process.on('SIGINT', () => {});
process.on('disconnect', () => process.exit());
process.on('message', (message: SweepJob | 'stop') => {
  if (message === 'stop') stopped = true;
  else void work(message);
});
