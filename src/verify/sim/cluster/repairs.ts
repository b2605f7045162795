// Observes automatic repairs (replica/repair.ts): checks the moment at which a node gives up its files, and resets the
// reference model for the new replica.

import type { Configuration } from '../../../core/engine/raft/types.ts';
import { openDamagedStore, type RepairableStore } from '../../../core/engine/storage/set-aside.ts';
import { hasVote } from '../oracles/quorums.ts';
import type { Shadow } from '../oracles/shadow.ts';
import type { Process } from '../time/process.ts';
import type { Member } from './member.ts';

export async function openObservedDamagedStore(
  member: Member,
  process: Process,
  { shadow, founding }: { readonly shadow: Shadow; readonly founding: Configuration },
): Promise<RepairableStore> {
  const store = await openDamagedStore(member.disk);
  // While it repairs, the node's start waits on timers and probes like a user's call, and is not running code.
  process.calls -= 1;
  process.requests += 1;
  return {
    ...store,
    setAside(next, reason, facts) {
      const votes = shadow.liveConfigurations(founding).some(config => hasVote(config, member.id));
      shadow.judge.check('repair', member.id, !votes, () => {
        return `node ${member.id} sets its data aside while a configuration in which it votes may be in effect`;
      });
      shadow.judge.mark('repaired');
      if (!member.isSettingAside) member.shadow.forgetAll();
      member.isSettingAside = true;
      member.wasWiped = true;
      return store.setAside(next, reason, facts);
    },
    close() {
      process.requests -= 1;
      process.calls += 1;
      return store.close();
    },
  };
}

/** Ends a member's repair. Call when a node has opened its store. If it has set its files aside, its disk is intact again. */
export function finishRepair(member: Member): void {
  if (!member.isSettingAside) return;
  member.isSettingAside = false;
  if (member.cell !== null) member.cell.bytes = null;
  member.disk.cancelLatentDamage();
  member.shadow.forgetDamage();
}
