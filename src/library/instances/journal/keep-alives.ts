// The entries that may be committed before the store has them, because a successor can do without them: it gives every
// lock a full TTL, and has a membership of its own.

import type { Entry, LogIndex } from '../../../core/engine/raft/types.ts';
import {
  CLOCK_STEP_MS_MAX,
  type LockTable,
} from '../../../shared/coordination/locks/lock-table.ts';
import { internalCommandOf } from '../../node/formats/envelope.ts';

/**
 * The end of the run of such entries above `applied`, at most `to`.
 * @param locks The table at `applied`.
 */
export function keepAlivesUpTo(
  locks: LockTable,
  applied: LogIndex,
  to: LogIndex,
  entryAt: (index: LogIndex) => Entry | undefined,
): LogIndex {
  let passedMs = 0;
  for (let index = applied + 1; index <= to; index++) {
    const entry = entryAt(index);
    if (entry?.kind === 'noop' || entry?.kind === 'config') continue;
    const command = entry?.kind === 'command' ? internalCommandOf(entry.data) : null;
    if (command?.kind !== 'lock') return index - 1;
    const { order } = command;
    if (order.do === 'pass') {
      passedMs += Math.min(order.ms, CLOCK_STEP_MS_MAX);
      // An expiry grants the lock to the next waiter.
      if (locks.mayExpireWithin(passedMs)) return index - 1;
    } else if (order.do !== 'renewMany' || order.tokens.some(token => locks.isInherited(token)))
      return index - 1;
  }
  return to;
}
