// How much a step matters to somebody who watches.

import type { Citation, TraceState } from '../../src/core/engine/raft/trace.ts';
import type { Cause, Size, Step } from './frame.ts';

/** Refusals are worth a look although they change nothing. */
const TELLING: readonly string[] = ['AE1', 'AE2', 'AE3', 'RV1', 'IS1', 'IS8', '§4.2.3', '§6.2'];

export function sizeOf(
  cause: Cause,
  rules: readonly Citation[],
  was: TraceState | null,
  now: TraceState | null,
): Size {
  if (cause.kind === 'act') return 'turn';
  if (was !== null && now !== null && isTurn(was, now)) return 'turn';
  if (rules.some(({ rule, note }) => TELLING.includes(rule) || isTelling(rule, note)))
    return 'turn';
  return cause.kind === 'disk' ? 'event' : 'message';
}

function isTurn(was: TraceState, now: TraceState): boolean {
  if (was.role !== now.role || was.term !== now.term || was.votedFor !== now.votedFor) return true;
  if (was.last.index !== now.last.index || was.last.term !== now.last.term) return true;
  return now.role === 'leader' && was.commitIndex !== now.commitIndex;
}

function isTelling(rule: string, note: string): boolean {
  return (rule === 'RV2' && note !== 'granted') || (rule === 'Lead4' && note !== '');
}

const SIZES: readonly Size[] = ['event', 'message', 'turn'];

export function isAtLeast({ size }: Step, wanted: Size): boolean {
  return SIZES.indexOf(size) >= SIZES.indexOf(wanted);
}
