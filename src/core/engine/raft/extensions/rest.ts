// Slower heartbeats at rest.
//
// The problem: heartbeats are most of an idle cluster's work. One that has nothing to repair only shows that the leader
// lives, and the election timeout allows fewer of those.
//
// Why it is safe: safety never depends on heartbeats. A follower would only campaign if they were too slow for its timeout.
// So each follower names the interval that it accepts, and one that names none, as in release 0.13, gets the usual ones.

import type { Core, LeaderRole } from '../core.ts';
import type { AppendAccepted } from '../messages.ts';

/** Adds the interval that this node accepts to its acknowledgement. */
export function offerRest({ config }: Core, ack: AppendAccepted): void {
  if (config.restTicks > config.heartbeatTicks)
    Object.assign(ack, { restMs: Math.floor(config.restTicks * config.tickMs) });
}

/**
 * The ticks between two heartbeats. They are slower only while each follower has all entries, and has answered the last
 * heartbeat. So a lost one is repeated after the usual interval.
 */
export function heartbeatInterval({ config, log }: Core, role: LeaderRole): number {
  let ticks = config.restTicks;
  for (const progress of role.progress.values()) {
    const { verifiedIndex, sentCommit, ackedRound, sentRound, promise } = progress;
    const isCurrent = verifiedIndex === log.lastIndex && sentCommit === log.lastIndex;
    if (!isCurrent || progress.lacksState || ackedRound < sentRound) return config.heartbeatTicks;
    ticks = Math.min(ticks, Math.floor((promise.restMs ?? 0) / config.tickMs));
  }
  return Math.max(ticks, config.heartbeatTicks);
}
