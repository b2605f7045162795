// Commit indexes that travel with the next append (`commitsTravelAlong`).
//
// The problem: a leader that reports each commit at once doubles its messages, and so do the followers' replies. Under load
// another append follows within microseconds anyway. So the leader reports a commit on its own only if a caller on that
// follower waits for it, or if the driver asks, as it does after a short pause (driver/commit-notifier.ts).
//
// Why it is safe: a follower that learns of a commit later only applies it later. Figure 2 itself leaves the commit index to
// the next AppendEntries.

import type { Core, LeaderRole } from '../core.ts';
import type { AppendRequest } from '../messages.ts';
import type { Progress } from '../progress.ts';
import type { LogIndex, NodeId } from '../types.ts';

/** Whether the follower should be sent the commit index now, in an append without entries. */
export function wantsCommit(core: Core, role: LeaderRole, progress: Progress): boolean {
  const { state, sentCommit, awaitedCommit } = progress;
  if (state !== 'replicate' || sentCommit >= core.log.commitIndex) return false;
  if (!core.config.commitsTravelAlong) return true;
  return sentCommit < Math.max(role.commitToAnnounce, awaitedCommit);
}

/** Whether some follower has not been sent the current commit index. */
export function owesCommit(core: Core, role: LeaderRole): boolean {
  for (const { state, sentCommit } of role.progress.values()) {
    if (state === 'replicate' && sentCommit < core.log.commitIndex) return true;
  }
  return false;
}

/** Records that a caller on the follower `node` is waiting for the commit of `index`. */
export function awaitsCommit(role: LeaderRole, node: NodeId, index: LogIndex): void {
  const progress = role.progress.get(node);
  if (progress !== undefined) progress.awaitedCommit = Math.max(progress.awaitedCommit, index);
}

/**
 * Whether an append needs no reply, because its only news is the commit index. The reply would repeat the last one. If that
 * was lost, the next heartbeat gets another.
 */
export function onlyTellsCommit({ config, log, lastAck }: Core, m: AppendRequest): boolean {
  if (!config.commitsTravelAlong || m.entries.length > 0 || m.leaderCommit <= log.commitIndex)
    return false;
  return lastAck?.term === m.term && lastAck.round === m.round && lastAck.match === m.prev.index;
}
