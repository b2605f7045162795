// What the network knows about a link.
//
// The problem: a link delivers in order, so heartbeats wait behind a large message, and both ends time out although the link
// works. And when a link breaks, a leader would keep sending later entries that the follower can only reject.
//
// Why it is safe: a hint moves only timers and nextIndex. It never raises a matchIndex, and confirms neither a read nor a
// lease, so a false one costs no more than time or a repeated message.

import type { Core } from '../core.ts';
import type { NodeId } from '../types.ts';
import { shortenElectionTimeout } from './early-election.ts';

/** Counts the progress of a large message as a sign of life, on the leader and on its follower. */
export function handleMoving(core: Core, peer: NodeId): void {
  if (core.role.kind !== 'leader') {
    if (core.leader === peer) core.ticksSinceContact = 0;
    return;
  }
  const progress = core.role.progress.get(peer);
  if (progress === undefined) return;
  progress.ticksSinceContact = 0;
  // Do not resend a chunk that is still being transmitted.
  if (progress.transfer !== null) progress.transfer.idleTicks = 0;
}

/** Reacts to a broken link: a follower expects to lose its leader, and a leader stops trusting what it has sent. */
export function handleUnreachable(core: Core, peer: NodeId): void {
  const { role } = core;
  if (role.kind === 'follower' && role.leader === peer) shortenElectionTimeout(core);
  if (role.kind !== 'leader') return;
  const progress = role.progress.get(peer);
  if (progress === undefined) return;
  progress.unreachableRound = role.round;
  // What was in flight is probably lost: find out where the follower is with the next append.
  if (progress.state === 'replicate') progress.becomeProbe(progress.matchIndex + 1);
}
