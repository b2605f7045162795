// The report of a server that has failed to start, or had to stop.

import { clausesOf } from '../../core/base/advice/advice.ts';
import type { KontikiError } from '../../core/base/errors.ts';
import { nextSteps, type Phase } from '../../etcd/server/advice/failure-advice.ts';
import { ExitCode } from '../terminal/exit-codes.ts';
import type { Detail, Report } from '../terminal/report.ts';

/** The report for a server that has failed after its start. */
export function stopReport(error: KontikiError): Report {
  return reportOf('The server has failed.', error, 'run');
}

export function nodeFailureReport(what: string, error: KontikiError): Report {
  return reportOf(what, error, 'start');
}

function reportOf(what: string, error: KontikiError, phase: Phase): Report {
  const next = clausesOf(': ', nextSteps(error, phase)).flatMap(clause => clause.split('\n'));
  const details: Detail[] = [['why', [error.message]]];
  if (next.length > 0) details.push(['next', next]);
  return { headline: what, details, exitCode: ExitCode.FAILED };
}
