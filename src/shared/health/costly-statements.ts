// Ranks the SQL statements that the members report as their most costly ones.

import type { ReceivedStatus, StatementCost } from '../../core/base/member-status.ts';

const LISTED_MAX = 5;

/**
 * The costly SQL statements of all members, added up by their text. Runs are ordered by their total time, and holds by the
 * longest one.
 */
export function costlyStatements(statuses: readonly ReceivedStatus[]): StatementCost[] {
  const sums = new Map<string, StatementCost>();
  for (const one of statuses.flatMap(({ status }) => status.statements ?? [])) {
    const { count = 0, totalMs = 0, maxMs = 0 } = sums.get(one.kind + one.sql) ?? {};
    sums.set(one.kind + one.sql, {
      ...one,
      count: count + one.count,
      totalMs: totalMs + one.totalMs,
      maxMs: Math.max(maxMs, one.maxMs),
    });
  }
  const highest = (kind: StatementCost['kind'], order: 'totalMs' | 'maxMs') =>
    [...sums.values()]
      .filter(one => one.kind === kind)
      .sort((a, b) => b[order] - a[order])
      .slice(0, LISTED_MAX);
  return [...highest('run', 'totalMs'), ...highest('hold', 'maxMs')];
}
