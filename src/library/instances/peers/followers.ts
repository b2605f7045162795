// The leader's view of the members and guests that follow it, as the instance's core needs it.

import type { DriverReport } from '../../../core/engine/driver/driver-types.ts';
import { isJoint } from '../../../core/engine/raft/quorum.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { ReplicaParts } from '../../../core/replica/replica.ts';
import type { Follower } from '../core/io.ts';

/** Two heartbeats: a follower that is silent for longer may have died, and is not promoted to voter. */
const SILENT_TICKS_MAX = 10;

/**
 * The leader's view of its followers. Null while a membership change is in progress.
 * @param guests For each guest, the time since its last heartbeat.
 */
export function followersOf(
  { clock, driver, transport }: ReplicaParts,
  { raft, links }: DriverReport,
  guests: ReadonlyMap<NodeId, number>,
): Follower[] | null {
  const { id: self, config, configIndex, appliedIndex, last, progress } = raft;
  if (isJoint(config) || configIndex > appliedIndex) return null;
  const unlinkedMs = (id: NodeId): number => {
    const link = links.find(one => one.id === id);
    return link === undefined || link.state === 'connected' ? 0 : clock.now() - link.since;
  };
  const enough = last.index - driver.raft.promoteLagMax;
  const members = progress
    .filter(({ id }) => id !== self)
    .map(({ id, matchIndex, ticksSinceContact }) => ({
      id,
      silentMs: ticksSinceContact * driver.tickMs,
      isCaughtUp:
        matchIndex >= enough && ticksSinceContact <= SILENT_TICKS_MAX && transport.isUp(id),
    }));
  const others = [...guests].map(([id, silentMs]) => ({ id, silentMs, isCaughtUp: false }));
  return [...members, ...others].map(one => ({ ...one, unlinkedMs: unlinkedMs(one.id) }));
}
