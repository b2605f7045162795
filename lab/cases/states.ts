// The small states of the tested server. It reaches each through its own handlers, so no part needs a later one,
// and its private fields and saved state are what its code makes of them.

import type { RaftPart } from '../cluster/server.ts';
import { type CaseLab, TESTED } from './case-lab.ts';
import { appendRequest, type Log, logsOf, range, voteRequest } from './logs.ts';

/** Server 0 leads this term, and gives the tested server its log. */
export const FIRST_TERM = 2;
const ENTRIES_MAX = 2;

/** A follower is in `FIRST_TERM`. The others are in the next term, in which a voter has voted for server 0. */
export const ROLES = ['follower', 'voter', 'candidate', 'leader'] as const;
export type Role = (typeof ROLES)[number];

export interface SmallState {
  /** Includes the entries that the snapshot replaces. */
  readonly log: Log;
  readonly commitIndex: number;
  readonly snapshotIndex: number;
}

/** Part 2A has no entries, and only 2D has snapshots. Part 2C has no commit index, which a restart would clear. */
export function statesOf(part: RaftPart): SmallState[] {
  return logsOf(range(1, FIRST_TERM), part === '2A' ? 0 : ENTRIES_MAX).flatMap(log =>
    range(0, part === '2C' ? 0 : log.length).flatMap(commitIndex =>
      range(0, part === '2D' ? commitIndex : 0).map(snapshotIndex => ({
        log,
        commitIndex,
        snapshotIndex,
      })),
    ),
  );
}

/** Whether the state is new in this part, or is checked for more than before. */
export function belongsTo(part: RaftPart, state: SmallState): boolean {
  return part !== '2D' || state.snapshotIndex > 0;
}

export function sizeOf({ log, commitIndex, snapshotIndex }: SmallState, role: Role): number {
  return log.length + commitIndex + snapshotIndex + ROLES.indexOf(role);
}

export function termOf(role: Role): number {
  return role === 'follower' ? FIRST_TERM : FIRST_TERM + 1;
}

/** With `restarts`, the server restarts after its last step as a follower. */
export async function enter(
  lab: CaseLab,
  state: SmallState,
  role: Role,
  restarts = false,
): Promise<void> {
  const { log, commitIndex, snapshotIndex } = state;
  await lab.send(appendRequest(0, FIRST_TERM, log, 0, commitIndex));
  await lab.expectApplied();
  if (snapshotIndex > 0)
    await lab.compact(snapshotIndex, lab.snapshotOf(log.slice(0, snapshotIndex)));
  if (role === 'voter') await lab.send(voteRequest(0, termOf(role), log));
  if (restarts) {
    // A snapshot need not be saved before the next reply.
    if (snapshotIndex > 0)
      await lab.send(appendRequest(0, FIRST_TERM, log, log.length, commitIndex));
    await lab.restart(TESTED);
    await lab.expectApplied();
  }
  if (role === 'candidate' || role === 'leader') await lab.campaign();
  if (role === 'leader') await lab.elect();
}
