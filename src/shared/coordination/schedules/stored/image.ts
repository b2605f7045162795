// The format of stored schedules in snapshots and in the client's keys: one line of JSON for each. A line leaves out
// the properties that have their initial values, because there may be 100,000 lines.

import { textOfUtf8 } from '../../../../core/base/utf8.ts';
import type { Definition, Schedule, Stored } from '../state.ts';
import { NOT_QUEUED } from './one-off.ts';

/** The name of the lines in a snapshot. */
export const STORED_SCHEDULES = 'stored-schedules';
const LINES_AT_ONCE = 64;

type Differences = Partial<Omit<Definition, 'cron'> & Omit<Schedule, 'definition' | 'stored'>>;
type Line = [name: string, cron: string, stored: Stored, differences: Differences];

/** Copies the schedules now, and serializes them lazily, several lines at a time. */
export function encodeStored(schedules: ReadonlyMap<string, Schedule>): Iterable<string> {
  const lines: Line[] = [];
  for (const [name, schedule] of schedules)
    lines.push([name, schedule.definition.cron, schedule.stored!, differencesOf(schedule)]);
  return serialized(lines);
}

export function* decodeStored(image: Uint8Array): Iterable<[string, Schedule]> {
  for (const line of textOfUtf8(image).split('\n')) {
    if (line === '') continue;
    const [name, cron, stored, differences] = JSON.parse(line) as Line;
    const { timeZone = 'UTC', missed = 'run-once', crashed = 'run-again', ...state } = differences;
    yield [name, Object.assign(initialState({ cron, timeZone, missed, crashed }, stored), state)];
  }
}

export function initialState(definition: Definition, stored: Stored): Schedule {
  return { definition, isPaused: false, until: NOT_QUEUED, runs: [], last: null, stored };
}

function* serialized(lines: readonly Line[]): Iterable<string> {
  for (let i = 0; i < lines.length; i += LINES_AT_ONCE)
    yield lines
      .slice(i, i + LINES_AT_ONCE)
      .map(line => JSON.stringify(line))
      .join('\n');
}

function differencesOf(schedule: Schedule): Differences {
  const { isPaused, until, runs, last, assigned, history, manualDue } = schedule;
  const { timeZone, missed, crashed } = schedule.definition;
  const found: { -readonly [Key in keyof Differences]: Differences[Key] } = {};
  if (timeZone !== 'UTC') found.timeZone = timeZone;
  if (missed !== 'run-once') found.missed = missed;
  if (crashed !== 'run-again') found.crashed = crashed;
  if (isPaused) found.isPaused = isPaused;
  if (until !== NOT_QUEUED) found.until = until;
  if (runs.length > 0) found.runs = runs.map(run => ({ ...run }));
  if (last !== null) found.last = last;
  if (assigned) found.assigned = assigned;
  if (history !== undefined) found.history = [...history];
  if (manualDue !== undefined) found.manualDue = manualDue;
  return found;
}
