// Refuses the cron expressions, time zones and times that would run a job at another time than their author has meant.

import { invalid } from '../../../core/base/check-options.ts';
import { ambiguityOf } from './cron-syntax.ts';

/** Abbreviations that several zones use, and offsets in the notation of POSIX, whose sign is reversed. */
const AMBIGUOUS_ZONE = /^(?!UTC|UCT|GMT|[CEMW]ET)[A-Z]{2}T$|^Etc\/GMT[+-][1-9]/i;
const DECADES_MS = 20 * 365 * 86_400_000;
/** In 1973. Every time in Unix seconds, and every delay of up to three years, is below it. */
const EARLIEST_AT = 1e11;
/** Such a time means at once, also if it was meant as a delay. */
const AT_ONCE_MS = 1000;

/** Throws if a cron expression or a time zone is ambiguous. The expression and the zone must be valid. */
export function checkUnambiguous(cron: string, timeZone: string): void {
  const ambiguity = ambiguityOf(cron);
  if (ambiguity !== null)
    throw invalid(`the cron expression ${JSON.stringify(cron)} is ambiguous. ${ambiguity}`);
  if (AMBIGUOUS_ZONE.test(timeZone))
    throw invalid(
      `the time zone ${JSON.stringify(timeZone)} is ambiguous, and here ${meaningOf(timeZone)}. Name the zone by its city, such as Europe/London or America/New_York, or give a fixed offset such as -05:00.`,
    );
}

/**
 * Throws if a time seems to be a delay or in seconds, and not in milliseconds since 1970. Tests run on clocks that begin in
 * 1970, so a time counts as mistaken only if it is also decades ago.
 */
export function checkMilliseconds(at: number, now: number): void {
  if (at < AT_ONCE_MS || at >= EARLIEST_AT || now - at < DECADES_MS) return;
  const meant =
    Math.abs(at * 1000 - now) < DECADES_MS
      ? `If it is in Unix seconds, multiply it by 1000 to get ${new Date(at * 1000).toISOString()}`
      : 'For a delay, pass Date.now() + delay';
  throw invalid(`at is ${at}, which means ${new Date(at).toISOString()}. ${meant}.`);
}

function meaningOf(timeZone: string): string {
  const [, sign, hours] = /([+-])(\d+)$/.exec(timeZone) ?? [];
  if (sign !== undefined) return `means UTC${sign === '+' ? '-' : '+'}${hours}`;
  const name = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  return name.includes('/') ? `means ${name}` : 'has no daylight saving time';
}
