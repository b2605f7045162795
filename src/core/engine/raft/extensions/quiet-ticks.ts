// Ticks that a driver may sleep through, and ticks that it has missed.
//
// The problem: an idle node would wake for each tick, although most of them only raise a counter. And a process that was
// paused would step all its missed ticks at once, and campaign before it has read the heartbeats that wait for it.
//
// Why it is safe: a driver that sleeps steps the due ticks before any other input, so the core reaches the same state as if
// it had woken for each. Missed ticks count for leases, which must expire by real time. They do not count for timeouts,
// which only ever need to fire eventually.

import type { Core, LeaderRole } from '../core.ts';
import { NO_NODE } from '../types.ts';
import { hearsQuorum } from './check-quorum.ts';
import { heartbeatInterval } from './rest.ts';

/** A margin for timers and messages that are a little late. */
const SLACK_TICKS = 2;

/**
 * The number of ticks that a driver may step together, because only the last can have an effect. It is 1 unless the
 * replica only waits for the next heartbeat. So a follower whose heartbeat is overdue gets each tick on time again, and a
 * pause of its process brings it no closer to an election than if it had never slept.
 */
export function quietTicks(core: Core): number {
  const { role, config } = core;
  if (core.inflight.length > 0) return 1;
  if (role.kind === 'leader') return quietLeaderTicks(core, role);
  if (core.leader === NO_NODE) return 1;
  const overdue = Math.min(
    Math.max(config.heartbeatTicks, config.restTicks) + SLACK_TICKS,
    config.electionTicks - 1 - SLACK_TICKS,
  );
  return Math.max(1, overdue - core.ticksSinceContact);
}

function quietLeaderTicks(core: Core, role: LeaderRole): number {
  const ticks = Math.max(1, heartbeatInterval(core, role) - role.heartbeatElapsed);
  if (core.avoidsLeading || role.transferTarget !== NO_NODE) return 1;
  if (core.config.readsAskQuorum && role.pendingReads.length > 0) return 1;
  for (const { transfer } of role.progress.values()) if (transfer !== null) return 1;
  return hearsQuorum(core, role, ticks + SLACK_TICKS) ? ticks : 1;
}

/** Advances the clock by ticks that were missed while the process was paused, without firing any timeout. */
export function skipTicks(core: Core, missed: number): void {
  core.tick += missed;
  for (const ready of core.inflight) ready.sinceTick += missed;
}
