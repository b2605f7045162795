// Leadership transfer (§3.10): the leader stops taking proposals, brings the target up to date, and
// asks it to campaign at once. If that does not happen within an election timeout it goes on.

import type { Core, LeaderRole } from './core.ts';
import type { Progress } from './progress.ts';
import type { NodeId } from './types.ts';
import { NO_NODE } from './types.ts';

export function transferLeadership(core: Core, role: LeaderRole, to: NodeId): void {
  const { voters } = core.membership;
  if (to === core.id || !voters.includes(to) || role.transferTarget === to) return;
  core.cite('§3.10', `to ${to}`);
  role.transferTarget = to;
  role.transferElapsed = 0;
  role.handedOver = false;
}

/** Sends TimeoutNow once the transfer's target has the whole log. Called after each input. */
export function maybeHandOver(core: Core, role: LeaderRole, progress: Progress): void {
  if (role.handedOver) return;
  if (progress.matchIndex === core.log.lastIndex) sendTimeoutNow(core, role, progress.id);
}

export function tickTransferOfLeadership(core: Core, role: LeaderRole): void {
  if (role.transferTarget === NO_NODE) return;
  role.transferElapsed += 1;
  if (role.transferElapsed < core.config.electionTicks) return;
  core.cite('§3.10', `${role.transferTarget} did not take over: proposals go on`);
  role.transferTarget = NO_NODE;
}

/** Asks the most up-to-date voter to campaign, when this leader is about to step down. */
export function handOverToBest(core: Core, role: LeaderRole): void {
  const best = bestSuccessor(core, role);
  if (best !== null) sendTimeoutNow(core, role, best.id);
}

/**
 * A leader whose state is lost or quarantined transfers leadership to a voter that has state, which replicates the
 * leader's entries first.
 */
export function transferIfStateLost(core: Core, role: LeaderRole): void {
  if (!core.avoidsLeading || role.transferTarget !== NO_NODE) return;
  const best = bestSuccessor(core, role);
  if (best !== null) transferLeadership(core, role, best.id);
}

/** Whether the last transfer has timed out although its target had the whole log: the target is down, or declines. */
export function wasTransferIgnored(role: LeaderRole): boolean {
  return role.handedOver && role.transferTarget === NO_NODE;
}

/** The voter with the highest matchIndex, among those that have answered and have state; null if there is none. */
function bestSuccessor(core: Core, role: LeaderRole): Progress | null {
  let best: Progress | null = null;
  for (const id of core.membership.voters) {
    const progress = role.progress.get(id);
    if (progress === undefined || progress.lacksState || progress.ackedRound === 0) continue;
    if (best === null || progress.matchIndex > best.matchIndex) best = progress;
  }
  return best;
}

function sendTimeoutNow(core: Core, role: LeaderRole, to: NodeId): void {
  core.cite('§3.10', `${to} has the whole log: it may campaign`);
  role.handedOver = true;
  role.timeoutNowSent = true;
  core.send({ kind: 'timeoutNow', from: core.id, to, term: core.currentTerm });
}
