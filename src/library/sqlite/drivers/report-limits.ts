// Ends a read in a child process at its time limit, or when its caller aborts.

import { onAbort, type Signal } from '../../../core/base/abort.ts';
import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import { excerptOf } from '../sql/excerpt.ts';

export const REPORT_TIMEOUT_MS = 60_000;

export interface ReportLimits {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly signal: Signal | undefined;
}

export async function withinLimits<T>(
  sql: string,
  { clock, timeoutMs, signal }: ReportLimits,
  run: (ended: AbortSignal) => Promise<T>,
): Promise<T> {
  const ended = new AbortController();
  const timer = clock.after(timeoutMs, () => {
    const text = `the report ${excerptOf(sql)} has not finished within ${timeoutMs} ms.`;
    ended.abort(new KontikiError('TIMEOUT', 'not-applied', text));
  });
  const forget = onAbort(signal, () => {
    const options = { cause: signal!.reason };
    ended.abort(new KontikiError('ABORTED', 'not-applied', 'the report was aborted.', options));
  });
  try {
    return await run(ended.signal);
  } catch (error) {
    throw ended.signal.aborted ? ended.signal.reason : error;
  } finally {
    timer.cancel();
    forget();
  }
}
