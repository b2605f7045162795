// The error report shown to users: what happened, whether a write took effect, which server was asked and what to do
// next. Commands throw it as a CliError, and it is printed in one place.

import { KontikiError } from '../../core/base/errors.ts';
import { type CliContext, exitWith } from './context.ts';
import { ExitCode } from './exit-codes.ts';
import { fileFailure } from './file-failure.ts';
import { styleFor } from './style.ts';
import { printable } from './table.ts';

/** One part of a report: a label such as `asked`, `why` or `next`, and its lines. */
export type Detail = readonly [label: string, lines: readonly string[]];

export interface Report {
  readonly headline: string;
  readonly details: readonly Detail[];
  readonly exitCode: ExitCode;
}

export class CliError extends Error {
  readonly report: Report;

  constructor(report: Report) {
    super(report.headline);
    this.name = 'CliError';
    this.report = report;
  }
}

export function usageError(headline: string, next: readonly string[] = []): CliError {
  const details: Detail[] = next.length === 0 ? [] : [['next', next]];
  return new CliError({ headline, details, exitCode: ExitCode.USAGE });
}

const LABEL_CHARS = 7;

/** Formats a report as whole lines, without colours. */
export function formatReport({ headline, details }: Report, paintMark = (mark: string) => mark) {
  const lines = [`${paintMark('✗')} ${headline}`];
  for (const [label, texts] of details) {
    texts.forEach((text, i) => {
      lines.push(`  ${(i === 0 ? label : '').padEnd(LABEL_CHARS)}${text}`);
    });
  }
  return `${lines.join('\n')}\n`;
}

/** Runs a command. If it throws a CliError, prints the report and sets the exit code from it. */
export async function reporting(
  context: CliContext,
  command: () => Promise<number>,
): Promise<void> {
  try {
    exitWith(context, await command());
  } catch (error) {
    const report = error instanceof CliError ? error.report : plainReport(error);
    if (report === null) throw error;
    const { stderr, env } = context.process;
    stderr.write(formatReport(report, styleFor(stderr, env).red));
    exitWith(context, report.exitCode);
  }
}

function plainReport(error: unknown): Report | null {
  if (error instanceof KontikiError && error.code === 'INVALID_OPTION')
    return usageError(printable(error.text)).report;
  const failure = fileFailure(error);
  if (failure === null) return null;
  return { headline: failure.what, details: [['next', [failure.next]]], exitCode: ExitCode.FAILED };
}
