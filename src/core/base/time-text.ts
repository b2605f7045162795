// Parses the times that people paste from `date`, a database or a log.

/** The offset is required, because the user's zone and the nodes' may differ. */
const TIME =
  /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)$/i;

/** Parses a time into milliseconds since 1970, without any smaller digits. NaN for an invalid time. */
export function parseTime(text: string): number {
  const [, day = '', time, offset = ''] = TIME.exec(text.trim()) ?? [];
  // Date.parse() takes 30 February for a day in March.
  if (!new Date(day).toJSON()?.startsWith(day)) return Number.NaN;
  const zone = /^[+-]/.test(offset) ? offset.replace(':', '').padEnd(5, '0') : '+0000';
  return Date.parse(`${day}T${time!.replace(',', '.')}${zone.slice(0, 3)}:${zone.slice(3)}`);
}
