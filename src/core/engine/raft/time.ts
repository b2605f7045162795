// Time: the election timeout of followers and candidates, and the heartbeats of a leader (§5.2).
//
// The core has no clock. It counts the ticks that its driver gives it, so a test can run an hour in a moment, and repeat it.

import type { Core, LeaderRole } from './core.ts';
import { campaign } from './election.ts';
import { stepsDownIfUnable } from './extensions/check-quorum.ts';
import { tickEarlyPreVote } from './extensions/early-election.ts';
import { leavesIfStateLost } from './extensions/lost-state.ts';
import { widenOpenRound } from './extensions/quorum-reads.ts';
import { heartbeatInterval } from './extensions/rest.ts';
import { beginRound } from './extensions/rounds.ts';
import { tickTransferOfLeadership } from './extensions/transfer.ts';
import { sampleLastIndex } from './membership.ts';
import { tickTransfer } from './snapshot.ts';

/** Advances this replica's time by one tick. */
export function tick(core: Core): void {
  core.tick += 1;
  if (core.role.kind === 'leader') return tickLeader(core, core.role);
  tickEarlyPreVote(core);
  core.ticksSinceContact += 1;
  if (core.ticksSinceContact < core.electionTimeoutTicks) return;
  // Fol2: election timeout elapses without AppendEntries from the current leader or a granted
  // vote: convert to candidate. Cand4: if it elapses in an election, start a new one (§5.2).
  core.cite(core.role.kind === 'follower' ? 'Fol2' : 'Cand4');
  campaign(core);
}

function tickLeader(core: Core, role: LeaderRole): void {
  for (const progress of role.progress.values()) {
    progress.ticksSinceContact += 1;
    tickTransfer(core, progress);
  }
  if (stepsDownIfUnable(core, role)) return;
  tickTransferOfLeadership(core, role);
  if (leavesIfStateLost(core, role)) return;
  sampleLastIndex(core, role);
  widenOpenRound(role);
  // Lead1: repeat empty AppendEntries during idle periods, so that followers do not time out (§5.2).
  role.heartbeatElapsed += 1;
  if (role.heartbeatElapsed < heartbeatInterval(core, role)) return;
  role.heartbeatElapsed = 0;
  core.cite('Lead1', 'heartbeat');
  for (const progress of role.progress.values()) progress.probing = false;
  beginRound(core, role);
}
