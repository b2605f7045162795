// The leader's lease (§6.4.1), with the setting `leaseReads`. The followers' leases are in driver/leases.
//
// The problem: ReadIndex costs each read a round trip. But a follower that has just heard its leader ignores candidates for
// an election timeout (check-quorum.ts). Once a quorum has answered a round, no other leader can be elected for that long,
// and the leader may answer reads alone.
//
// Why it is safe, if clocks run at nearly the same rate: the leader counts from the start of the round, which is before any
// follower heard it, and subtracts `leaseDriftPercent`. A follower keeps its promise through a change of term and a restart.
// Unlike the rest of Raft, this does depend on clocks: a leader whose clock stops unnoticed may serve a stale read. Writes
// never rely on it.

import type { Core, LeaderRole } from '../core.ts';
import type { AppendRequest, SnapshotRequest } from '../messages.ts';
import type { Progress } from '../progress.ts';
import { quorumValue } from '../quorum.ts';
import { NO_NODE } from '../types.ts';

const LONG_AGO = Number.NEGATIVE_INFINITY;

/** Records when the current round started. Only the newest round of each tick is kept, however many reads there are. */
export function recordRound(core: Core, role: LeaderRole): void {
  const { roundTicks } = role;
  const last = roundTicks[roundTicks.length - 1];
  if (last?.tick === core.tick) last.round = role.round;
  else roundTicks.push({ round: role.round, tick: core.tick });
  while (roundTicks[0]!.tick < core.tick - core.config.electionTicks) {
    role.forgottenRound = roundTicks.shift()!.round;
  }
}

/**
 * Forgets the start times of all rounds, because the clock may have been suspended with the machine. Only later rounds
 * count.
 */
export function forgetRounds(role: LeaderRole): void {
  role.roundTicks = [];
  role.forgottenRound = role.round;
  role.electedTick = LONG_AGO;
}

/** When the round began; long ago for one that is forgotten. */
function tickOfRound(role: LeaderRole, round: number): number {
  if (round <= role.forgottenRound) return LONG_AGO;
  return role.roundTicks.find(known => known.round >= round)?.tick ?? LONG_AGO;
}

/**
 * Whether a quorum has confirmed the leadership within an election timeout. `ticksPassed` are ticks that have elapsed
 * but were not stepped yet, because the process was paused.
 */
export function isConfirmed(core: Core, role: LeaderRole, ticksPassed: number): boolean {
  const now = core.tick + ticksPassed;
  const confirmed = quorumValue(core.membership, id => {
    return id === core.id ? now : tickOfRound(role, role.progress.get(id)?.ackedRound ?? 0);
  });
  return now - Math.max(confirmed, role.electedTick) <= core.config.electionTicks;
}

/**
 * §6.4.1: a quorum has answered a round, and none of them votes for another node before its election timeout
 * (CheckQuorum). Each reports its own timeout, because members may have different settings, and the drift bound is
 * subtracted. A TimeoutNow sent in this term lets its target break the promise, so it ends the lease.
 */
export function holdsLease(core: Core, role: LeaderRole): boolean {
  if (role.transferTarget !== NO_NODE || role.timeoutNowSent) return false;
  const until = quorumValue(core.membership, id => {
    const progress = role.progress.get(id);
    if (id === core.id) return Number.POSITIVE_INFINITY;
    return progress === undefined ? LONG_AGO : promisedUntil(core, role, progress);
  });
  return core.tick < until - 1;
}

function promisedUntil(core: Core, role: LeaderRole, { promise }: Progress): number {
  const { electionTicks, tickMs, leaseDriftPercent } = core.config;
  const patienceTicks = Math.min(electionTicks, (promise.patienceMs ?? 0) / tickMs);
  return tickOfRound(role, promise.round) + (patienceTicks * (100 - leaseDriftPercent)) / 100;
}

/** Whether a promise that this node may have made before its start, with `leaseReads`, still binds it. */
export function keepsEarlierPromise({ config, tick }: Core): boolean {
  return config.hadLeaseReads && tick < config.electionTicks;
}

/** Adds to an append that its sender may hold a lease, so that the follower starts no early election. */
export function announceLease(core: Core, append: AppendRequest): void {
  if (core.config.leaseReads) Object.assign(append, { mayHoldLease: true });
}

/** Records that this node has heard its leader now. Its promise to elect no other counts from here. */
export function renewPromise(core: Core, m: AppendRequest | SnapshotRequest): void {
  core.heardAtTick = core.tick;
  if (m.kind === 'append' && !m.mayHoldLease) core.termWithoutLease = m.term;
}
