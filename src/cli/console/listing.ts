// Prints the lists of a console as a table, as tab-separated lines or as JSON.

import type { Listing } from '../../shared/console/api.ts';
import { formatTable, printable } from '../terminal/table.ts';
import { formatCount, formatDuration } from '../terminal/values.ts';
import type { ConsoleConnection } from './connection.ts';

export interface Columns<Row> {
  readonly schema: string;
  readonly titles: readonly string[];
  /** The text for a terminal if there is no row. */
  readonly ifEmpty: string;
  /** Not escaped yet; null for a value that is absent. */
  cellsOf(row: Row, times: TimeFormat): readonly (string | null)[];
}

export interface TimeFormat {
  at(time: number | null): string | null;
  duration(ms: number | null): string | null;
}

const FOR_SCRIPTS: TimeFormat = {
  at: time => (time === null ? null : new Date(time).toISOString()),
  duration: ms => (ms === null ? null : String(Math.round(ms))),
};

function forPeople(now: number): TimeFormat {
  const relative = (time: number) =>
    time > now ? `in ${formatAge(time - now)}` : `${formatAge(now - time)} ago`;
  return {
    at: time => (time === null ? null : relative(time)),
    duration: ms => (ms === null ? null : formatAge(ms)),
  };
}

export function formatAge(ms: number): string {
  const minutes = ms / 60_000;
  if (minutes < 2) return formatDuration(ms);
  if (minutes < 120) return `${Math.round(minutes)} min`;
  return minutes < 48 * 60 ? `${Math.round(minutes / 60)} h` : `${Math.round(minutes / 1440)} d`;
}

export function printListing<Row>(
  connection: ConsoleConnection,
  listing: Listing<Row>,
  { schema, titles, ifEmpty, cellsOf }: Columns<Row>,
): void {
  const { rows, total, isStale, now } = listing;
  if (connection.format === 'json') return connection.printJson({ schema, ...listing });
  if (isStale)
    connection.warn("No quorum has confirmed this: it is the member's last known state.");
  if (total > rows.length)
    connection.warn(`Only ${formatCount(rows.length)} of ${formatCount(total)} are listed.`);
  const isPlain = connection.format === 'plain';
  const times = isPlain ? FOR_SCRIPTS : forPeople(now);
  const lines = rows.map(row => cellsOf(row, times).map(cell => printable(cell ?? '-')));
  if (isPlain) connection.print(lines.map(cells => `${cells.join('\t')}\n`).join(''));
  else connection.print(rows.length === 0 ? `${ifEmpty}\n` : formatTable(titles, lines));
}
