// One seed: run, shrunk if asked, reported. The last line is the hash of the run, which any other
// run of the same seed must repeat.

import { closeSync, openSync, writeSync } from 'node:fs';
import { silentLogger } from '../../etcd/server/config/logger.ts';
import {
  failureReport,
  type SimResult,
  type SimulateOptions,
  shrink,
  simulateWorkload,
  workloadFor,
} from '../../verify/sim/simulator.ts';
import { stepLine, verdictLine } from '../../verify/sim/trace-text.ts';
import { showPage } from '../demo/playground.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { Progress } from '../terminal/progress.ts';
import { StopSignals } from '../terminal/signals.ts';
import { styleFor } from '../terminal/style.ts';
import { formatDuration } from '../terminal/values.ts';
import type { SimFlags } from './sim-flags.ts';
import { withFileErrors, writePage } from './sim-page.ts';
import { jsonResult, passedReport, replayCommand } from './sim-text.ts';

const SHRINK_MS = 60_000;
const TRACE_CHUNK_CHARS = 1 << 20;

export async function runSeed(
  context: CliContext,
  flags: SimFlags,
  given: SimulateOptions,
): Promise<ExitCode> {
  const { stdout, env } = context.process;
  const forget = failOnUnhandledRejection(context, given.seed);
  try {
    const options = flags.shrink ? await shrunk(context, given) : given;
    const result = await traced(options, flags.trace);
    const command = replayCommand(options, env);
    if (flags.json) stdout.write(`${JSON.stringify(jsonResult(result, command))}\n`);
    else if (result.ok) stdout.write(passedReport(result, styleFor(stdout, env)));
    else stdout.write(`${failureReport(result, { command: () => command })}\n`);
    if (!flags.json) stdout.write(`${result.hash}\n`);
    if (flags.html !== undefined && !writePage(flags.html, result)) {
      context.process.stderr.write('no page written: the run has no linearizability violation\n');
    }
    if (flags.open)
      await showPage(context, playgroundFragment(options), { port: 0, noOpen: false });
    return result.ok ? ExitCode.OK : ExitCode.FAILED;
  } finally {
    forget();
  }
}

/** Returns the URL fragment that opens this run in the playground. */
function playgroundFragment(options: SimulateOptions): string {
  const run = Buffer.from(JSON.stringify({ seed: options })).toString('base64url');
  return `#${new URLSearchParams({ lesson: 'sim', run })}`;
}

/** Returns the options of the smallest failing run, or `given` if it passes. Ctrl-C keeps the best result so far. */
async function shrunk(context: CliContext, given: SimulateOptions): Promise<SimulateOptions> {
  const { stderr, env } = context.process;
  const createWorkload = workloadFor(given.stack ?? 'core');
  const first = await simulateWorkload(given, createWorkload);
  if (first.ok) return given;
  let so = { runs: 0, smallest: first };
  const signals = new StopSignals(silentLogger);
  let stopped = false;
  void signals.first.then(() => {
    stopped = true;
  });
  const progress = new Progress(stderr, env);
  progress.start(ms => {
    return `${so.runs} runs · ${sizeOf(so.smallest)} · ${formatDuration(ms)}`;
  });
  const end = performance.now() + SHRINK_MS;
  const { options, result, runs } = await shrink(given, {
    createWorkload,
    isOver: () => stopped || performance.now() > end,
    onRun: (ran, smallest) => {
      so = { runs: ran, smallest };
      return new Promise(resolve => setImmediate(resolve));
    },
  });
  progress.end();
  signals.close();
  stderr.write(`from ${sizeOf(first)} to ${sizeOf(result)} in ${runs} runs\n`);
  return options;
}

function sizeOf({ faults, operations }: SimResult): string {
  return `${faults.length} faults, ${operations.length} operations`;
}

async function traced(options: SimulateOptions, path: string | undefined): Promise<SimResult> {
  const createWorkload = workloadFor(options.stack ?? 'core');
  if (path === undefined) return simulateWorkload(options, createWorkload);
  const file = new LineFile(path);
  try {
    const onTrace = (...step: Parameters<typeof stepLine>) => file.write(stepLine(...step));
    const onLog = (log: string) => file.write(`${JSON.stringify({ log })}\n`);
    const result = await simulateWorkload({ ...options, onTrace, onLog }, createWorkload);
    file.write(verdictLine(result.violation));
    return result;
  } finally {
    file.close();
  }
}

/** A buffered file writer. */
class LineFile {
  readonly #file: number;
  #text = '';

  constructor(path: string) {
    this.#file = withFileErrors(path, () => openSync(path, 'w'));
  }

  write(lines: string): void {
    this.#text += lines;
    if (this.#text.length > TRACE_CHUNK_CHARS) this.#flush();
  }

  close(): void {
    this.#flush();
    closeSync(this.#file);
  }

  #flush(): void {
    writeSync(this.#file, this.#text);
    this.#text = '';
  }
}

/** Fails the run on an unhandled promise rejection. Returns a function that removes the handler. */
function failOnUnhandledRejection(context: CliContext, seed: number): () => void {
  const onRejection = (error: unknown) => {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    context.process.stderr.write(
      `seed ${seed}: VIOLATION\n  A-53: unhandled promise rejection: ${text}\n`,
    );
    process.exit(ExitCode.FAILED);
  };
  process.on('unhandledRejection', onRejection);
  return () => process.off('unhandledRejection', onRejection);
}
