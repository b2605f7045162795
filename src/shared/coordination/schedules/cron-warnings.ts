// Warns of cron expressions, time zones and times that are probably not what was meant, and shows what they mean here.

import { wallOf } from '../../../core/base/clock.ts';
import { ambiguityOf } from './cron-syntax.ts';
import type { ScheduleEnvironment } from './definition.ts';
import { oneOffTime } from './stored/one-off.ts';

const TIMES_SHOWN = 3;
/** A program may generate thousands of similar expressions. */
const WARNINGS_MAX = 100;
/** Abbreviations that several zones use, and offsets in the notation of POSIX, whose sign is reversed. */
const AMBIGUOUS_ZONE = /^(?!UTC|UCT|GMT|[CEMW]ET)[A-Z]{2}T$|^Etc\/GMT[+-][1-9]/i;
const DECADES_MS = 20 * 365 * 86_400_000;

interface WarningParts extends ScheduleEnvironment {
  readonly warn: (text: string) => void;
}

export class CronWarnings {
  readonly #parts: WarningParts;
  readonly #warned = new Set<string>();

  constructor(parts: WarningParts) {
    this.#parts = parts;
  }

  /** Warns once for each expression and zone, which must be valid, and once for each kind of mistaken `at`. */
  check({ cron, timeZone = 'UTC' }: { readonly cron?: string; readonly timeZone?: string }): void {
    if (cron === undefined) return;
    const at = oneOffTime(cron);
    if (at !== null) return this.#checkTime(at);
    const ambiguity = this.#warned.has(cron) ? null : ambiguityOf(cron);
    if (ambiguity !== null && this.#isFirst(cron)) {
      this.#parts.warn(
        `the cron expression ${JSON.stringify(cron)} is ambiguous. Its next due times: ${this.#nextTimes(cron, timeZone)}. ${ambiguity}`,
      );
    }
    if (AMBIGUOUS_ZONE.test(timeZone) && this.#isFirst(timeZone)) {
      this.#parts.warn(
        `the time zone ${JSON.stringify(timeZone)} is ambiguous, and here ${meaningOf(timeZone)}. The next due times of ${JSON.stringify(cron)}: ${this.#nextTimes(cron, timeZone)}. Name the zone by its city, such as Europe/London or America/New_York.`,
      );
    }
  }

  #checkTime(at: number): void {
    const now = wallOf(this.#parts.clock);
    if (now - at < DECADES_MS) return;
    const isSeconds = Math.abs(at * 1000 - now) < DECADES_MS;
    if (!this.#isFirst(isSeconds ? 'at in seconds' : 'at as a delay')) return;
    const meant = isSeconds
      ? `If it is in Unix seconds, multiply it by 1000 to get ${new Date(at * 1000).toISOString()}`
      : 'If it is a delay, pass Date.now() + delay';
    this.#parts.warn(
      `at is ${at}, which means ${new Date(at).toISOString()}, so the job is due at once. ${meant}. Further jobs like this one cause no warning.`,
    );
  }

  #isFirst(key: string): boolean {
    if (this.#warned.has(key) || this.#warned.size >= WARNINGS_MAX) return false;
    this.#warned.add(key);
    return true;
  }

  #nextTimes(cron: string, timeZone: string): string {
    const calendar = this.#parts.createCalendar(cron, timeZone);
    const times: string[] = [];
    let time = calendar.next(wallOf(this.#parts.clock));
    for (; time !== null && times.length < TIMES_SHOWN; time = calendar.next(time))
      times.push(new Date(time).toISOString());
    return times.join(', ') || 'none';
  }
}

function meaningOf(timeZone: string): string {
  const [, sign, hours] = /([+-])(\d+)$/.exec(timeZone) ?? [];
  if (sign !== undefined) return `means UTC${sign === '+' ? '-' : '+'}${hours}`;
  const name = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  return name.includes('/') ? `means ${name}` : 'has no daylight saving time';
}
