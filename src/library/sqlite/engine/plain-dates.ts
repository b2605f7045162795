// Computes the usual calls of SQLite's date functions, which a write may make for each row of a large table. Every result must
// equal SQLite's, because logs are replayed with it. So any value that SQLite would normalize or round is left to SQLite.

import type { SqlValue } from '../database.ts';

const ISO =
  /^[1-8]\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])(?:[T ](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:\.(?!999\d)\d{1,9})?(?:Z|[-+](?:0\d|1[0-4]):[0-5]\d)?)?$/;
const DATE_LENGTH = 10;
const SECONDS_END = 19;
const DAY_MS = 86_400_000;
/** The Julian day of 1970-01-01, in milliseconds. */
const EPOCH_MS = 210_866_760_000_000;
/** In the year 8307. */
const MS_MAX = 2e14;
const TWO_DIGITS = Array.from({ length: 60 }, (_, n) => String(n).padStart(2, '0'));

/** Computes a simple call of a date function without SQLite. Returns undefined for a call that SQLite must compute. */
export function plainDate(name: string, values: readonly SqlValue[]): SqlValue | undefined {
  const value = values[0];
  if (typeof value === 'string') return values.length === 1 ? ofText(name, value) : undefined;
  if (typeof value !== 'number' && typeof value !== 'bigint') return undefined;
  const isUnixTime = values.length === 2 && values[1] === 'unixepoch';
  if (!isUnixTime && values.length > 1) return undefined;
  const exact = isUnixTime ? Number(value) * 1000 : Number(value) * DAY_MS - EPOCH_MS;
  const ms = Math.round(exact);
  return ms >= 0 && ms < MS_MAX && Math.abs(exact - ms) < 0.25 ? ofTime(name, ms) : undefined;
}

function ofText(name: string, text: string): SqlValue | undefined {
  if (!ISO.test(text)) return undefined;
  const year = 100 * pairAt(text, 0) + pairAt(text, 2);
  const month = pairAt(text, 5) - 1;
  const day = pairAt(text, 8);
  if (day > 28 && Date.UTC(year, month, day) >= Date.UTC(year, month + 1)) return undefined;
  if (text.length === DATE_LENGTH) return ofTime(name, Date.UTC(year, month, day));
  const offset = offsetMinutesOf(text);
  if (offset === 0 && name === 'datetime')
    return `${text.slice(0, DATE_LENGTH)} ${text.slice(DATE_LENGTH + 1, SECONDS_END)}`;
  const ms = Date.UTC(
    year,
    month,
    day,
    pairAt(text, 11),
    pairAt(text, 14) - offset,
    pairAt(text, 17),
  );
  if (name !== 'julianday' || text[SECONDS_END] !== '.') return ofTime(name, ms);
  const fraction = 1000 * Number.parseFloat(text.slice(SECONDS_END));
  const rounded = Math.round(fraction);
  return Math.abs(fraction - rounded) < 0.49 ? ofTime(name, ms + rounded) : undefined;
}

function offsetMinutesOf(text: string): number {
  const at = text.length - '+00:00'.length;
  if (text[at] !== '+' && text[at] !== '-') return 0;
  return (text[at] === '-' ? -1 : 1) * (60 * pairAt(text, at + 1) + pairAt(text, at + 4));
}

function pairAt(text: string, at: number): number {
  return 10 * (text.charCodeAt(at) - 0x30) + (text.charCodeAt(at + 1) - 0x30);
}

function ofTime(name: string, ms: number): SqlValue | undefined {
  switch (name) {
    case 'julianday':
      return (ms + EPOCH_MS) / DAY_MS;
    case 'unixepoch':
      return BigInt(Math.floor(ms / 1000));
    case 'date':
      return dateOf(new Date(ms));
    case 'time':
      return timeOf(new Date(ms));
    case 'datetime': {
      const date = new Date(ms);
      return `${dateOf(date)} ${timeOf(date)}`;
    }
    default:
      return undefined;
  }
}

function dateOf(date: Date): string {
  const year = String(date.getUTCFullYear()).padStart(4, '0');
  return `${year}-${TWO_DIGITS[date.getUTCMonth() + 1]}-${TWO_DIGITS[date.getUTCDate()]}`;
}

function timeOf(date: Date): string {
  return `${TWO_DIGITS[date.getUTCHours()]}:${TWO_DIGITS[date.getUTCMinutes()]}:${TWO_DIGITS[date.getUTCSeconds()]}`;
}
