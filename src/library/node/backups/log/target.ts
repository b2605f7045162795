// The target of a restore or an export: CLUSTER@INDEX or CLUSTER@TIME.

import { wrongValue } from '../../../../core/base/check-options.ts';
import type { LogIndex } from '../../../../core/raft/types.ts';

export interface Target {
  readonly cluster: number;
  readonly by: 'position' | 'time';
  /** An index, or milliseconds since 1970. */
  readonly value: number;
}

/** The zone is required, because the operator's and the nodes' may differ. */
const TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d{1,3})?)?(Z|[+-]\d\d:\d\d)$/;

export function targetName(cluster: number, index: LogIndex): string {
  return `${cluster}@${index}`;
}

/** NaN for an invalid time. */
export function parseTime(text: string): number {
  const [, day = ''] = TIME.exec(text) ?? [];
  // Date.parse() takes 30 February for a day in March.
  return new Date(day).toJSON()?.startsWith(day) ? Date.parse(text) : Number.NaN;
}

export function parseTarget(text: string): Target | null {
  const [, cluster, point = ''] = /^(\d{1,16})@(.+)$/.exec(text) ?? [];
  const by = /^\d+$/.test(point) ? 'position' : 'time';
  const value = by === 'time' ? parseTime(point) : Number(point);
  return Number.isSafeInteger(value) ? { cluster: Number(cluster), by, value } : null;
}

/** Throws INVALID_OPTION. */
export function checkTarget(name: string, text: string): Target {
  const target = parseTarget(text);
  if (target !== null) return target;
  throw wrongValue(
    name,
    text,
    'CLUSTER@INDEX, or CLUSTER@TIME with a time like 2027-01-31T14:05:00Z. `kontiki backup log` shows the cluster',
  );
}

export function describePoint(cluster: number, index: LogIndex, time: number): string {
  return `${targetName(cluster, index)} (${new Date(time).toISOString()})`;
}
