// Reports the error of a scheduled function to the user, and turns it into a result for the log.

import { messageOf } from '../../base/errors.ts';
import type { LastRun } from './schedule-table.ts';

/** Error messages are truncated: every node stores them, and a database error may quote a whole query with its data. */
const TEXT_LENGTH_MAX = 1000;

/**
 * @param onError Calls the user's error handler. If that throws or rejects, the schedule and the process continue.
 * @param warn Receives the error of a failing `onError`.
 */
export function reportFailure(
  error: unknown,
  onError: () => unknown,
  warn: (text: string) => void,
): Required<Pick<LastRun, 'end' | 'error'>> {
  const handled = (async () => onError())();
  const text = messageOf(error).slice(0, TEXT_LENGTH_MAX);
  handled.catch(why =>
    warn(`onError of a schedule threw: ${messageOf(why)}. The run had failed with: ${text}`),
  );
  return { end: 'failed', error: text };
}
