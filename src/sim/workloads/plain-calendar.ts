// The calendar of the simulator: `every 700` is due whenever 700 ms have passed since the world began.

import type { Calendar } from '../../coordination/schedules/calendar.ts';

export function plainCalendar(cron: string): Calendar {
  const everyMs = Number(cron.replace('every ', ''));
  if (!(everyMs > 0)) throw new Error(`${cron} has no time`);
  const next = (after: number) => (Math.floor(after / everyMs) + 1) * everyMs;
  return {
    next,
    newest(countMax, from, until) {
      const times: number[] = [];
      let time = next(until) - everyMs;
      for (; time > from && times.length < countMax; time -= everyMs) times.push(time);
      return times.reverse();
    },
  };
}
