// The target of a restore or an export: CLUSTER@INDEX, CLUSTER@INDEX+TRANSACTIONS or CLUSTER@TIME.

import { wrongValue } from '../../../../core/base/check-options.ts';
import { parseTime } from '../../../../core/base/time-text.ts';
import type { LogIndex } from '../../../../core/engine/raft/types.ts';

export interface Target {
  /** The id of a cluster, or of one of its histories (choose-history.ts). */
  readonly cluster: number;
  readonly by: 'position' | 'time';
  /** An index, or milliseconds since 1970. */
  readonly value: number;
  /** An export also takes this many transactions of the next entry. A restore can't: the entry's idempotency keys belong to all. */
  readonly extra: number;
}

export function targetName(cluster: number, index: LogIndex, extra = 0): string {
  return `${cluster}@${index}${extra > 0 ? `+${extra}` : ''}`;
}

export function targetText({ cluster, by, value, extra }: Target): string {
  return by === 'time'
    ? `${cluster}@${new Date(value).toISOString()}`
    : targetName(cluster, value, extra);
}

export function parseTarget(text: string): Target | null {
  const [, cluster, point = ''] = /^(\d{1,16})@(.+)$/.exec(text) ?? [];
  const [, index, extra = 0] = /^(\d+)(?:\+(\d{1,9}))?$/.exec(point) ?? [];
  const by = index === undefined ? 'time' : 'position';
  const value = by === 'time' ? parseTime(point) : Number(index);
  return Number.isSafeInteger(value)
    ? { cluster: Number(cluster), by, value, extra: Number(extra) }
    : null;
}

/** Parses the target of a restore, or throws INVALID_OPTION. */
export function checkTarget(name: string, text: string): Target {
  const target = parseTarget(text);
  if (target !== null) return target;
  throw wrongValue(
    name,
    text,
    'CLUSTER@INDEX, or CLUSTER@TIME with a time like 2027-01-31T14:05:00Z. `kontiki backup log` shows the cluster',
  );
}

export function describePoint(cluster: number, index: LogIndex, time: number, extra = 0): string {
  return `${targetName(cluster, index, extra)} (${new Date(time).toISOString()})`;
}
