// A replica whose log is intact, but whose state machine's state is lost or wrong.
//
// The problem: such a node can't serve or send snapshots. Emptying its disk would also erase its votes and acknowledgements,
// and the cluster may need it for a majority. So it keeps its log and its vote, and asks the leader for a snapshot, which
// arrives beside the entries. It campaigns later than the others (Core.avoidsLeading), and if it wins, it hands over at once.
//
// Why it is safe: elections and commits depend on logs alone. The node must still campaign, because its log may be the only
// one that can win. It then leads just long enough to give a successor those entries.

import type { Core, LeaderRole } from '../core.ts';
import type { Progress } from '../progress.ts';
import { restartTransfer } from '../snapshot.ts';
import { stepDown } from './check-quorum.ts';
import { bestSuccessor, isTransferring, transferLeadership } from './transfer.ts';

/**
 * Starts a snapshot transfer to a follower that has lost its state. The follower keeps storing and acknowledging
 * entries meanwhile, because it may be needed for a majority.
 */
export function replaceState(core: Core, progress: Progress): void {
  if (progress.transfer !== null || core.log.lacksState) return;
  restartTransfer(core, progress);
}

/**
 * Makes a leader without a usable state hand over to a voter that has one. Call it at each tick. Returns true if the leader
 * has stepped down instead.
 */
export function leavesIfStateLost(core: Core, role: LeaderRole): boolean {
  if (!core.avoidsLeading || isTransferring(role)) return false;
  // The last target had the whole log, and is down or declines. Another attempt would choose it again, and no proposal is
  // accepted during a transfer.
  if (role.handedOver) {
    stepDown(core, 'no voter took over');
    return true;
  }
  const best = bestSuccessor(core, role);
  if (best !== null) transferLeadership(core, role, best.id);
  return false;
}
