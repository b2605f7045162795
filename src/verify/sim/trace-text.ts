// Encodes a run as a trace file for the playground: one JSON line per step, and a last one for the violation.

import type { TraceEvent } from '../../core/engine/raft/trace.ts';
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

/** The JSON line for a violation; empty for a run without one. */
export function verdictLine(violation: Violation | null): string {
  if (violation === null) return '';
  const { timeMs, property, message } = violation;
  return `${JSON.stringify({ timeMs, violation: `${property}: ${message}` })}\n`;
}
