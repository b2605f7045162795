// The times of --backup-schedule.

import type { BackupTimes } from '../../../../core/replica/backup-policy.ts';
import type { BackupSchedule } from '../../config/config.ts';
import type { BackupHost } from '../host.ts';

/**
 * The times of a backup schedule. Intervals count from 1970, so they do not drift, and all members compute the same times.
 * Throws for an invalid cron expression.
 */
export function backupTimes(
  schedule: BackupSchedule,
  calendarOf: BackupHost['calendar'],
): BackupTimes {
  if (schedule.kind === 'off') return () => Number.POSITIVE_INFINITY;
  if (schedule.kind === 'interval')
    return time => (Math.floor(time / schedule.ms) + 1) * schedule.ms;
  const calendar = calendarOf(schedule.expression, schedule.timeZone);
  return time => calendar.next(time) ?? Number.POSITIVE_INFINITY;
}
