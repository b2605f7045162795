// What a run's function threw, on its way to its author and into the log.

import { messageOf } from '../../base/errors.ts';
import type { LastRun } from './schedule-table.ts';

/** Every node keeps the text; that of a failed query may have all that it was to write. */
const TEXT_LENGTH_MAX = 1000;

/**
 * @param tell tells the author. What it throws in turn, or rejects with, must not end the schedule, nor the process.
 * @param warn hears of that.
 */
export function failureOf(
  error: unknown,
  tell: () => unknown,
  warn: (text: string) => void,
): Required<Pick<LastRun, 'end' | 'error'>> {
  const told = (async () => tell())();
  const text = messageOf(error).slice(0, TEXT_LENGTH_MAX);
  told.catch(why =>
    warn(`onError of a schedule threw: ${messageOf(why)}. It was told that a run failed: ${text}`),
  );
  return { end: 'failed', error: text };
}
