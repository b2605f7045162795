// The limits of stored schedules. The table applies them, so a change needs a new cluster format.

import { utf8Of } from '../../../../core/base/utf8.ts';
import type { Schedule } from '../state.ts';
import { isOneOff } from './one-off.ts';

export const STORED_MAX = 100_000;
export const DATA_BYTES_MAX = 16 * 1024;
/** The size limit of all stored schedules. It keeps the table, in Base64, within the one message in which a guest receives it. */
export const TOTAL_BYTES_MAX = 20 * 1024 * 1024;
/** The failed one-off jobs that the table keeps. Beyond that, those with the oldest due times are removed. */
export const FAILED_MAX = 1000;
/** The runs of one handler in progress, for each node that has the handler. Further runs wait at no cost. */
export const HANDLER_RUNS_MAX = 100;

/** Allowances for the state of a schedule. That of a recurring one includes a full history. */
const ONE_OFF_BYTES = 40;
const RECURRING_BYTES = 1700;

/** The size that counts towards TOTAL_BYTES_MAX. */
export function sizeOf(
  name: string,
  { definition: { cron }, stored }: Pick<Schedule, 'definition' | 'stored'>,
): number {
  const given = utf8Of(JSON.stringify([name, cron, stored])).length;
  return given + (isOneOff(cron) ? ONE_OFF_BYTES : RECURRING_BYTES);
}
