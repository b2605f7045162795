// a run without faults starts with an idle period. One leader is elected, and after that only heartbeats and
// their replies are sent, and the statuses for the health verdict.

import type { Judge } from './oracles/judge.ts';
import { HEAVY_TAIL_MAX } from './time/prng.ts';
import type { World } from './time/world.ts';
import type { Plan } from './types.ts';

export interface CalmParts {
  readonly world: World;
  readonly plan: Plan;
  readonly judge: Judge;
  /** The number of elections and of messages sent so far, and of status messages among them. */
  counts(): { readonly elections: number; readonly messages: number; readonly statuses?: number };
}

/** Upper bound for an election, in election timeouts, even after split votes. */
const ELECTION_TIMEOUTS = 10;
const IDLE_US = 3_000_000;

/**
 * Whether a run is calm: it has no faults, and its slowest link and disk are much faster than an election timeout. Low
 * bandwidth (`narrow`) does not count as a fault: it must not depose a leader that makes progress.
 */
export function isCalm({ classes, delayMs, syncMs, electionTicks, tickMs, turnUs }: Plan): boolean {
  const slowestMs = HEAVY_TAIL_MAX * Math.max(2 * delayMs, syncMs) + turnUs / 1000;
  return classes.every(name => name === 'narrow') && 2 * slowestMs < electionTicks * tickMs;
}

/** The idle time, before clients begin. */
export async function idleTime(parts: CalmParts): Promise<void> {
  const { world, plan, judge } = parts;
  const electionUs = plan.electionTicks * plan.tickMs * 1000;
  await world.runUntil(world.now + ELECTION_TIMEOUTS * electionUs);
  const before = parts.counts();
  await world.runUntil(world.now + IDLE_US);
  const after = parts.counts();
  checkElections(parts);
  const statuses = (after.statuses ?? 0) - (before.statuses ?? 0);
  // One round at most. In the first, each node asks all others and is answered, and the leader sends a summary.
  const round = (plan.nodes - 1) * (2 * plan.nodes + 1);
  const sent = after.messages - before.messages - Math.min(statuses, round);
  const most = messagesMax(plan, IDLE_US);
  judge.check('A-50', 0, sent <= most, () => {
    return `${sent} messages were sent in ${IDLE_US / 1e6} idle seconds, but the budget is ${most}`;
  });
}

/** Checks that the whole run had exactly one election. */
export function checkElections({ judge, counts, plan }: CalmParts): void {
  // Rolling updates restart the leader.
  if (plan.migrations) return;
  const { elections } = counts();
  judge.check(
    'A-50',
    0,
    elections === 1,
    () => `${elections} leaders are elected, without a fault`,
  );
}

/** The message budget: a heartbeat and its reply for each follower, plus one extra round at the start and the end. */
export function messagesMax({ nodes, tickMs, heartbeatTicks }: Plan, us: number): number {
  const rounds = Math.ceil(us / (tickMs * heartbeatTicks * 1000)) + 2;
  return 2 * (nodes - 1) * rounds;
}
