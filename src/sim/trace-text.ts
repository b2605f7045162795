// A run as a file for the playground: a JSON value for each step, and one for what was broken at the end.

import type { TraceEvent } from '../raft/trace.ts';
import type { Violation } from './types.ts';

export function stepLine(
  timeMs: number,
  event: TraceEvent,
  sentMs: number | null,
  down: readonly number[] = [],
): string {
  const sent = sentMs === null ? {} : { sentMs };
  return `${JSON.stringify({ timeMs, ...sent, ...event, ...(down.length > 0 && { down }) })}\n`;
}

/** Nothing for a run that broke nothing. */
export function verdictLine(violation: Violation | null): string {
  if (violation === null) return '';
  const { timeMs, property, message } = violation;
  return `${JSON.stringify({ timeMs, violation: `${property}: ${message}` })}\n`;
}
