// Leadership transfer (§3.10).
//
// The problem: a leader that is to be stopped or removed would leave the cluster without one for an election timeout. So it
// stops taking proposals, brings its target up to date, and asks it to campaign at once. If the target has not taken over
// within an election timeout, the leader goes on.
//
// Why it is safe: the target wins an ordinary election, as if its timer had fired early. Its voters answer although they hear
// the leader, which breaks the promise behind a lease. So the leader gives up its lease for the rest of the term.

import type { Core, LeaderRole } from '../core.ts';
import type { Progress } from '../progress.ts';
import type { NodeId } from '../types.ts';
import { NO_NODE } from '../types.ts';

/** Begins a transfer to another voter. It replaces one that is in progress. */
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

/** Abandons a transfer that has lasted for an election timeout. */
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

/** The voter with the highest matchIndex, among those that have answered and have state; null if there is none. */
export function bestSuccessor(core: Core, role: LeaderRole): Progress | null {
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

/** Whether a transfer is in progress. The leader then takes no proposals, so that its target can catch up. */
export function isTransferring(role: LeaderRole): boolean {
  return role.transferTarget !== NO_NODE;
}
