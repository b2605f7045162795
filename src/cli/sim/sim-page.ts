// Writes the HTML report of a non-linearizable history: a bar for each operation, with the violation in red.

import { writeFileSync } from 'node:fs';
import { explanationHtml } from '../../verify/check/html.ts';
import type { SimResult } from '../../verify/sim/simulator.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import { CliError } from '../terminal/report.ts';

/**
 * Writes the HTML page that explains a run's violation. Returns false and writes nothing if the run has no linearizability
 * violation.
 */
export function writePage(path: string, { violation }: SimResult): boolean {
  const explanation = violation?.explanation;
  if (explanation === undefined) return false;
  withFileErrors(path, () => writeFileSync(path, explanationHtml(explanation)));
  return true;
}

/** Runs a file operation and reports its failure as a CliError that names the file. */
export function withFileErrors<T>(path: string, run: () => T): T {
  try {
    return run();
  } catch (error) {
    throw new CliError({
      headline: `${path} can't be written.`,
      details: [['why', [(error as Error).message]]],
      exitCode: ExitCode.FAILED,
    });
  }
}
