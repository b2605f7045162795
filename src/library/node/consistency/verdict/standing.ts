// The one decision on whether a node with a fault of its state machine serves, gives copies, fetches one or stops. Pure.
// An *intact* node runs, has none of these faults, and has applied what this one has or has failed on. The first row counts.
//
//     fault          if                                    serves   gives copies   action
//     none                                                 yes      yes
//     stateDiffers                                         yes      last resort
//     awaitsRepair   the leader is intact                  no       no             fetch
//                    otherwise                             yes      last resort
//     resultDiffers  a majority of the voters is intact    no       no             stop
//                    otherwise                             no       no
//     cannotApply    it was needed, the leader is intact   no       no             fetch
//                    a majority of the voters is intact    no       no             stop
//                    all other voters have stalled too     no       no             stop
//                    the leader is intact                  no       no             fetch
//                    otherwise                             no       no
//     outdated       as cannotApply, but a newer program's copy would be misread, so it fetches none

import type { Configuration, NodeId } from '../../../../core/engine/raft/types.ts';

export type Fault =
  'none' | 'stateDiffers' | 'awaitsRepair' | 'resultDiffers' | 'cannotApply' | 'outdated';

export interface StandingFacts {
  readonly id: NodeId;
  readonly fault: Fault;
  readonly config: Pick<Configuration, 'voters' | 'outgoing'>;
  readonly leader: NodeId;
  /**
   * The quorum has needed this node during its stall. Of two stalled nodes, the slower one would otherwise stop as soon
   * as the faster one has its copy, and would stall at the same command after each restart.
   */
  readonly wasNeeded?: boolean;
  /** Other nodes, by their recent statuses. One that is silent is in neither list. */
  readonly intact: readonly NodeId[];
  readonly stalled: readonly NodeId[];
}

export interface Standing {
  readonly serves: boolean;
  /** A node that gives no copies makes no backups and avoids leadership too. */
  readonly givesCopies: boolean;
  readonly action: 'none' | 'fetch' | 'stop';
}

const IN_SERVICE: Standing = { serves: true, givesCopies: true, action: 'none' };

export function standingOf({
  id,
  fault,
  config,
  leader,
  wasNeeded,
  intact,
  stalled,
}: StandingFacts): Standing {
  if (fault === 'none') return IN_SERVICE;
  const { voters, outgoing } = config;
  const lastResort = { ...IN_SERVICE, givesCopies: !voters.some(node => intact.includes(node)) };
  const out = (action: Standing['action']) => ({ serves: false, givesCopies: false, action });
  if (fault === 'stateDiffers') return lastResort;
  if (fault === 'awaitsRepair') return intact.includes(leader) ? out('fetch') : lastResort;
  if (fault === 'cannotApply' && wasNeeded && intact.includes(leader)) return out('fetch');
  const isIntact = (group: readonly NodeId[]) =>
    group.length === 0 || 2 * group.filter(node => intact.includes(node)).length > group.length;
  if (isIntact(voters) && isIntact(outgoing)) return out('stop');
  if (fault === 'resultDiffers') return out('none');
  if ([...voters, ...outgoing].every(node => node === id || stalled.includes(node)))
    return out('stop');
  return out(fault === 'cannotApply' && intact.includes(leader) ? 'fetch' : 'none');
}

/** Whether the other voters lack a majority even if all of them are intact that are not known to have stalled. */
export function isNeeded({ id, config, stalled }: StandingFacts): boolean {
  const lacksMajority = (group: readonly NodeId[]) =>
    group.length > 0 &&
    2 * group.filter(node => node !== id && !stalled.includes(node)).length <= group.length;
  return lacksMajority(config.voters) || lacksMajority(config.outgoing);
}
