// A limit on commits that the driver sets.
//
// The problem: a quorum is not always enough. A follower with a read lease must have each entry before it commits
// (driver/leases/read-leases.ts), and the driver's owner may want entries in another store first.
//
// Why it is safe: the limit is applied after Lead4, and can only lower its result. An entry that Lead4 allows to commit is
// in every later leader's log, and so are all entries before it, whatever their terms.

import type { Core } from '../core.ts';
import type { LogIndex } from '../types.ts';

/** The index up to which the leader commits now, if Lead4 allows `n`. */
export function limitedCommit(core: Core, n: LogIndex): LogIndex {
  return Math.min(n, core.config.commitLimit?.(n) ?? n);
}
