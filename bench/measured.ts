// Runs work while the turns of another process are measured; see turn-meter.ts.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { removeDirectory } from '../test/support/process-ports.ts';
import { until } from '../test/support/process-wait.ts';
import type { TurnReport } from './turn-meter.ts';

const REPORT_MS_MAX = 600_000;

export interface Measured {
  readonly report: TurnReport;
  readonly elapsedMs: number;
}

/** Turns the measurement of a process on, runs the work, and reads what was measured. */
export async function measured(
  pid: number,
  directory: string,
  work: () => Promise<void>,
): Promise<Measured> {
  process.kill(pid, 'SIGUSR2');
  const from = performance.now();
  await work();
  const elapsedMs = performance.now() - from;
  process.kill(pid, 'SIGUSR2');
  const file = join(directory, `turns-${pid}.json`);
  const read = () => {
    const text = readFileSync(file, 'utf8');
    return text.endsWith('}') ? (JSON.parse(text) as TurnReport) : null;
  };
  const report = await until('the turns are reported', read, REPORT_MS_MAX);
  removeDirectory(file);
  return { report, elapsedMs };
}

/** A program of this folder as one file, for processes without a loader. */
export async function bundled(name: string, directory: string): Promise<string> {
  const outfile = join(directory, `${name}.mjs`);
  await build({
    entryPoints: [join(import.meta.dirname, `${name}.ts`)],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
  });
  return outfile;
}
