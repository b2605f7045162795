// Warns of cron expressions that other schedulers read differently, and shows the due times that they have here.

import { wallOf } from '../../base/clock.ts';
import { ambiguityOf } from './cron-syntax.ts';
import type { ScheduleEnvironment } from './definition.ts';

const TIMES_SHOWN = 3;
/** A program may generate thousands of similar expressions. */
const WARNINGS_MAX = 100;

interface WarningParts extends ScheduleEnvironment {
  readonly warn: (text: string) => void;
}

export class CronWarnings {
  readonly #parts: WarningParts;
  readonly #warned = new Set<string>();

  constructor(parts: WarningParts) {
    this.#parts = parts;
  }

  /** Warns once for each expression, which must be valid. */
  check({ cron, timeZone = 'UTC' }: { readonly cron?: string; readonly timeZone?: string }): void {
    if (cron === undefined || this.#warned.has(cron) || this.#warned.size >= WARNINGS_MAX) return;
    const ambiguity = ambiguityOf(cron);
    if (ambiguity === null) return;
    this.#warned.add(cron);
    const { clock, createCalendar, warn } = this.#parts;
    const calendar = createCalendar(cron, timeZone);
    const times: string[] = [];
    let time = calendar.next(wallOf(clock));
    for (; time !== null && times.length < TIMES_SHOWN; time = calendar.next(time))
      times.push(new Date(time).toISOString());
    warn(
      `the cron expression ${JSON.stringify(cron)} is ambiguous. Its next due times: ${times.join(', ') || 'none'}. ${ambiguity}`,
    );
  }
}
