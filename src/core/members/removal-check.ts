// The check before a member is removed, for the server and the library. A removal is in force as soon as it is appended.
// If the voters that stay have no majority, it is never committed and can't be undone.

import { majority } from '../engine/raft/quorum.ts';

/** Whether removing `leaving` would leave too few connected voters for a quorum. */
export function costsQuorum<Id>(
  voters: readonly Id[],
  leaving: Id,
  isConnected: (id: Id) => boolean,
): boolean {
  // Removing a learner or a disconnected voter does not reduce the number of connected voters.
  if (!voters.includes(leaving) || !isConnected(leaving)) return false;
  const staying = voters.filter(id => id !== leaving);
  return staying.length > 0 && staying.filter(isConnected).length < majority(staying.length);
}
