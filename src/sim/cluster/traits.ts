// What a run decides of its nodes: settings that all share, and what is peculiar to one of them.

import { DEFAULTS, type RaftConfig } from '../../raft/config.ts';
import type { Prng } from '../time/prng.ts';
import type { Plan } from '../types.ts';

export function settingsOf(plan: Plan): Omit<RaftConfig, 'id' | 'random'> {
  const { electionTicks, heartbeatTicks, appendEntriesMax, leaseReads } = plan;
  const { inflightMessagesMax, trailingEntries, uncommittedBytesMax, commitsTravelAlong } = plan;
  const window = { commitsTravelAlong, appendEntriesMax, inflightMessagesMax, uncommittedBytesMax };
  // The log keeps so few entries that a slow follower needs some that are gone.
  const kept = { trailingEntries, heldEntriesMax: 10 * trailingEntries };
  const rest = { leaseReads, promoteLagMax: 50 };
  return { ...DEFAULTS, electionTicks, heartbeatTicks, ...window, ...kept, ...rest };
}

/** One bad disk among good ones: its writes are in flight while others elect and fall. */
export function drawSlowness({ classes }: Plan, chance: Prng): number {
  return classes.includes('slowDisk') && chance.chance(0.25) ? chance.logUniform(2, 50) : 1;
}

/** Up to a tenth of an election timeout for each command. */
export function drawApplyUs({ classes, tickMs, electionTicks }: Plan, chance: Prng): number {
  if (!classes.includes('slowApply')) return 0;
  return Math.round(tickMs * electionTicks * chance.logUniform(0.1, 100));
}

/** The extremes are where promises break. */
export function drawDrift(max: number, chance: Prng): number {
  if (max === 0) return 0;
  return chance.chance(0.5) ? chance.pick([-max, max]) : chance.between(-max, max);
}
