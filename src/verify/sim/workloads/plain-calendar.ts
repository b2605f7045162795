// The calendar of the simulator: `every 700` is due whenever 700 ms have passed since the world began.

import type { Calendar } from '../../../shared/coordination/schedules/calendar.ts';
import { intervalCalendar } from '../../../shared/coordination/schedules/interval.ts';
import { oneOffCalendar } from '../../../shared/coordination/schedules/stored/one-off.ts';

export function plainCalendar(cron: string): Calendar {
  const oneOff = oneOffCalendar(cron);
  if (oneOff !== null) return oneOff;
  const everyMs = Number(cron.replace('every ', ''));
  if (!(everyMs > 0)) throw new Error(`${cron} has no time`);
  return intervalCalendar(everyMs);
}
