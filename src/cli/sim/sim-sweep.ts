// Runs many seeds in worker processes until the seeds or the time run out, or until Ctrl-C. Always prints a summary.

import { silentLogger } from '../../etcd/server/config/logger.ts';
import { failureReport, neverSeen, type SimResult } from '../../verify/sim/simulator.ts';
import type { CliContext } from '../terminal/context.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { Progress } from '../terminal/progress.ts';
import { StopSignals } from '../terminal/signals.ts';
import { styleFor } from '../terminal/style.ts';
import type { SeedRange, SimFlags } from './sim-flags.ts';
import { type Mix, variantOf } from './sim-mix.ts';
import {
  jsonSummary,
  missesCoverage,
  progressText,
  replayCommand,
  summaryReport,
} from './sim-text.ts';
import { SimWorkers } from './sim-workers.ts';

const MINUTE_MS = 60_000;
const TWICE_EVERY = 100;

export async function sweepSeeds(
  context: CliContext,
  flags: SimFlags,
  mix: Mix,
): Promise<ExitCode> {
  const { stdout, env } = context.process;
  const range = flags.seeds ?? freshSeeds();
  const limitMs = timeLimitMs(flags);
  const replay = (seed: number) => replayCommand({ ...variantOf(mix, seed), seed }, env);
  const progress = new Progress(context.process.stderr, env);
  const failed = (result: SimResult) => {
    if (flags.json) return;
    progress.clear();
    stdout.write(`${failureReport(result, { command: replay })}\n\n`);
  };
  const job = { mix, ...range, twiceEvery: flags.twice ? 1 : TWICE_EVERY };
  const workers = new SimWorkers(job, flags.workers, failed);
  const stop = new AbortController();
  const signals = new StopSignals(silentLogger);
  void signals.first.then(() => stop.abort());
  if (limitMs < Number.POSITIVE_INFINITY) setTimeout(() => workers.stop(), limitMs).unref();
  stop.signal.addEventListener('abort', () => workers.stop());
  progress.start(ms => progressText(workers.summary, workers.cpuMinutes, ms, limitMs));
  await workers.run();
  progress.end();
  signals.close();
  const { summary, cpuMinutes } = workers;
  // A given plan limits what can happen, so unseen events are expected.
  const unseen = flags.plan === undefined ? neverSeen(summary, flags.stack ?? 'core') : [];
  const judged = { ...summary, unseen };
  if (flags.json) stdout.write(`${JSON.stringify(jsonSummary(judged, cpuMinutes, replay))}\n`);
  else stdout.write(summaryReport(judged, cpuMinutes, replay, styleFor(stdout, env)));
  if (summary.failures.length > 0 || missesCoverage(judged)) return ExitCode.FAILED;
  return stop.signal.aborted ? ExitCode.INTERRUPTED : ExitCode.OK;
}

function timeLimitMs({ seeds, minutes, hours }: SimFlags): number {
  const given = (minutes ?? 0) + 60 * (hours ?? 0);
  if (given > 0) return given * MINUTE_MS;
  return seeds === undefined ? MINUTE_MS : Number.POSITIVE_INFINITY;
}

/** Starts the range from the current time, so that each sweep without --seeds covers new seeds. */
function freshSeeds(): SeedRange {
  const first = Math.floor(Date.now() / 1000) % 1_000_000_000;
  return { first, last: Number.MAX_SAFE_INTEGER };
}
