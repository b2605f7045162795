// Heartbeat rounds.
//
// The problem: a leader often needs to know that a follower has accepted it *after* some moment, such as the arrival of a
// read. Figure 2's reply does not say which request it answers, and may have been delayed for any time. So the leader
// numbers its rounds of heartbeats. Each append carries the current number, and its reply echoes it.
//
// Why it is safe: an echo of round n was caused by a message that left after round n began. Numbers start again in each
// term, so a follower echoes only those of its current term (Core.roundToEcho()).

import type { Core, LeaderRole } from '../core.ts';
import type { Progress } from '../progress.ts';
import type { NodeId } from '../types.ts';
import { forgetRounds, recordRound } from './lease.ts';

/** Begins a round and returns its number. With the next Ready, each follower gets an append that carries it. */
export function beginRound(core: Core, role: LeaderRole): number {
  role.round += 1;
  recordRound(core, role);
  askAll(role);
  return role.round;
}

/** Begins a round that replaces all earlier ones, because the leader's clock may have been suspended with its machine. */
export function restartRounds(core: Core): void {
  if (core.role.kind !== 'leader') return;
  forgetRounds(core.role);
  beginRound(core, core.role);
}

/** Sends the current round to each follower that has not got it. */
export function askAll(role: LeaderRole): void {
  for (const progress of role.progress.values()) progress.wantedRound = role.round;
}

/**
 * Records that a follower has replied, and returns its progress. Returns null if this node does not lead, or if the reply
 * is from before the follower was added: an earlier member with the same id may have had another disk.
 */
export function contact(core: Core, from: NodeId, round: number): Progress | null {
  if (core.role.kind !== 'leader') return null;
  const progress = core.role.progress.get(from);
  // The reply to a written snapshot chunk has no round, and may be the present member's.
  if (progress === undefined || (round !== 0 && round < progress.firstRound)) return null;
  progress.ticksSinceContact = 0;
  if (round > progress.ackedRound) progress.echoNumber = ++core.role.echoes;
  progress.ackedRound = Math.max(progress.ackedRound, round);
  return progress;
}
