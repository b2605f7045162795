// The cron syntax of other schedulers. Forms that the calendar lacks are rewritten into forms that every release reads,
// and expressions that schedulers read differently are recognised. An expression that the calendar reads is never changed.

interface Field {
  readonly min: number;
  readonly max: number;
  /** The number of distinct values, if a range may wrap around. Sunday is both 0 and 7. */
  readonly cycle?: number;
  readonly names?: readonly string[];
}

const MONTHS =
  'january february march april may june july august september october november december';
const WEEKDAYS = 'sunday monday tuesday wednesday thursday friday saturday';
/** From seconds to years. */
const FIELDS: readonly Field[] = [
  { min: 0, max: 59, cycle: 60 },
  { min: 0, max: 59, cycle: 60 },
  { min: 0, max: 23, cycle: 24 },
  { min: 1, max: 31, cycle: 31 },
  { min: 1, max: 12, cycle: 12, names: MONTHS.split(' ') },
  { min: 0, max: 7, cycle: 7, names: WEEKDAYS.split(' ') },
  { min: 1, max: 9999 },
];
const ALIASES: ReadonlyMap<string, string> = new Map([
  ['@secondly', '* * * * * *'],
  ['@minutely', '* * * * *'],
  ['@weekdays', '0 0 * * 1-5'],
  ['@weekends', '0 0 * * 0,6'],
]);

/** Returns the expression in the calendar's syntax. */
export function portableCron(cron: string): string {
  const fields = fieldsOf(cron);
  if (fields === null) return ALIASES.get(cron.trim().toLowerCase()) ?? cron;
  const first = fields.length === 5 ? 1 : 0;
  const rewritten = fields.map((text, i) =>
    text.replace(/[^,+]+/g, item => rewriteItem(item, FIELDS[first + i]!)),
  );
  if (rewritten.every((text, i) => text === fields[i])) return cron;
  return rewritten.join(' ');
}

/** Explains how other schedulers read the expression, and how to write it unambiguously. Null if they agree. */
export function ambiguityOf(cron: string): string | null {
  const fields = fieldsOf(cron);
  if (fields === null) return null;
  const [, , hour, day, month, weekday] = fields.length === 5 ? ['0', ...fields] : fields;
  if (fields.length === 6 && (hour === '?' || month === '?'))
    return 'Kontiki reads six fields as starting with seconds, but EventBridge reads them as ending with a year. For an EventBridge expression, remove the last field and write weekdays as names. Otherwise write * for ?.';
  if (fields.length > 5 && day === '?' && /(^|[,-])\d|(^|,)[a-z]+\//i.test(weekday!))
    return 'Kontiki, like Spring, counts weekdays from Monday as 1 to Sunday as 7, but Quartz counts from Sunday as 1. List the weekdays by name.';
  if (!isWildcard(day!) && !isWildcard(weekday!) && !weekday!.startsWith('+'))
    return 'Kontiki runs when either the day of the month or the weekday matches, but node-cron only when both do. Put + before the weekday to require both, or use two schedules.';
  return null;
}

/** Null for an alias, a date, or a wrong number of fields. */
function fieldsOf(cron: string): string[] | null {
  const fields = cron.trim().split(/\s+/);
  return fields.length < 5 || fields.length > 7 || cron.includes(':') ? null : fields;
}

function isWildcard(field: string): boolean {
  return /^[*?](,|$)/.test(field);
}

/** Rewrites one item of a list. An invalid item is left for the calendar to report. */
function rewriteItem(given: string, field: Field): string {
  const item = given.replace(/[a-z]{4,}/gi, word =>
    field.names?.includes(word.toLowerCase()) ? word.slice(0, 3) : word,
  );
  const [, start, end, step] = /^(\w+)(?:-(\w+))?(?:\/(\d+))?$/.exec(item) ?? [];
  const from = numberOf(start, field);
  if (from === null) return item;
  if (end === undefined) return step === undefined ? item : `${from}-${field.max}/${step}`;
  const to = numberOf(end, field);
  // The calendar reads Sunday at the end of a range as 7.
  if (to === null || from <= to || end.toLowerCase() === 'sun') return item;
  return wrappedRange(from, to, Number(step ?? 1), field) ?? item;
}

function wrappedRange(
  from: number,
  to: number,
  step: number,
  { min, cycle }: Field,
): string | null {
  if (cycle === undefined || step === 0 || step > cycle) return null;
  const length = Math.floor((to + cycle - from) / step) + 1;
  return Array.from({ length }, (_, i) => min + ((from + i * step - min) % cycle)).join();
}

function numberOf(text: string | undefined, { min, max, names = [] }: Field): number | null {
  if (text === undefined) return null;
  const value = /^\d+$/.test(text)
    ? Number(text)
    : min + names.findIndex(name => name.slice(0, 3) === text.toLowerCase());
  return value >= min && value <= max ? value : null;
}
