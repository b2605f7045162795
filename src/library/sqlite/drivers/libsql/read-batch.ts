// Looks ahead in a batch of Hrana, so that a transaction with a slow read can begin in a child process. A transaction can't
// move there later, because its snapshot belongs to one connection.

import type { Query } from '../../engine/query.ts';
import { boundaryOf } from '../../sql/control-statements.ts';
import { keywordsIn } from '../../sql/tokens.ts';
import type { UpcomingReads } from '../client.ts';

export const BEGIN_READ_ONLY = 'BEGIN TRANSACTION READONLY';

/**
 * Returns the reads of a batch whose first statement begins a transaction that only reads. That is known if the
 * transaction is READONLY, or if it is deferred and the batch commits it without a write.
 */
export function upcomingReads(first: Query, later: Iterable<Query>): UpcomingReads | null {
  const begin = first.kind === 'boundary' ? boundaryOf(first.sql) : null;
  if (begin?.verb !== 'BEGIN' || /\b(IMMEDIATE|EXCLUSIVE)\b/i.test(keywordsIn(first.sql)))
    return null;
  const reads = new Map<string, Query>();
  let isWhole = false;
  for (const query of later) {
    const verb = query.kind === 'read' ? null : boundaryOf(query.sql)?.verb;
    if (verb === null) reads.set(query.sql, query);
    else if (verb === 'COMMIT') isWhole = true;
    else if (verb !== 'ROLLBACK' && !begin.isReadOnly) return null;
  }
  return begin.isReadOnly || isWhole ? { queries: [...reads.values()], isWhole } : null;
}
