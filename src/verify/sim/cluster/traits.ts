// Draws the Raft settings that all nodes of a run share, and the properties of single nodes.

import { DEFAULTS, type RaftConfig } from '../../../core/engine/raft/config.ts';
import type { Prng } from '../time/prng.ts';
import type { Plan } from '../types.ts';

export function settingsOf(plan: Plan): Omit<RaftConfig, 'id' | 'random'> {
  const { electionTicks, heartbeatTicks, appendEntriesMax, leaseReads } = plan;
  const { inflightMessagesMax, trailingEntries, uncommittedBytesMax, commitsTravelAlong } = plan;
  const window = { commitsTravelAlong, appendEntriesMax, inflightMessagesMax, uncommittedBytesMax };
  // The log keeps so few entries that a slow follower needs some that are gone.
  const kept = { trailingEntries, heldEntriesMax: 10 * trailingEntries };
  const rest = { leaseReads, readsAskQuorum: plan.readsAskQuorum ?? false, promoteLagMax: 50 };
  return { ...DEFAULTS, electionTicks, heartbeatTicks, ...window, ...kept, ...rest };
}

/** Makes an occasional disk much slower, so that its writes are still in flight while leaders change. */
export function drawSlowness({ classes, singleFault }: Plan, chance: Prng): number {
  if (singleFault) return 1;
  return classes.includes('slowDisk') && chance.chance(0.25) ? chance.logUniform(2, 50) : 1;
}

/** Draws the time that applying a command takes, up to a tenth of an election timeout. */
export function drawApplyUs({ classes, tickMs, electionTicks }: Plan, chance: Prng): number {
  if (!classes.includes('slowApply')) return 0;
  return Math.round(tickMs * electionTicks * chance.logUniform(0.1, 100));
}

/** Draws clock drift. Half of the draws are the extremes, where lease guarantees are most at risk. */
export function drawDrift(max: number, chance: Prng): number {
  if (max === 0) return 0;
  return chance.chance(0.5) ? chance.pick([-max, max]) : chance.between(-max, max);
}
