// Records a failed run in a trace file for the playground, which can't rerun a user's state machine itself.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stepLine, verdictLine } from '../sim/trace-text.ts';
import type { SimResult, SimulateOptions } from '../sim/types.ts';

/** Repeats the run with tracing, and returns the file's path. Returns null if the failure is not reproducible. */
export async function writeFailureTrace(
  run: (options: SimulateOptions) => Promise<SimResult>,
  options: SimulateOptions,
): Promise<string | null> {
  let steps = '';
  const { violation } = await run({
    ...options,
    onTrace: (...step) => {
      steps += stepLine(...step);
    },
  });
  if (violation === null) return null;
  const path = join(mkdtempSync(join(tmpdir(), 'kontiki-')), `seed-${options.seed}.jsonl`);
  writeFileSync(path, steps + verdictLine(violation));
  return path;
}
