// Rule `last-batch`: when all nodes are stopped at once, the standbys keep the quorum until the active node has replicated its last writes.

import { pause } from '../../../core/base/clock.ts';
import { ELECTION, type EpochParts } from './epoch.ts';

/** The signals of one stop, and the active node's notice of it, arrive within this time. */
const SIGNALS_MS = 300;
const POLL_MS = 20;

/** Resolves once no other node's application is stopping, and at `until` at the latest. */
export async function awaitLastBatch(
  { node, state, clock }: EpochParts,
  until: number,
): Promise<void> {
  const noticeUntil = clock.now() + SIGNALS_MS;
  const mustWait = (): boolean => {
    const [holder] = node.applicationPort.queue(ELECTION);
    if (node.isClosing || holder === undefined || holder.node === node.id) return false;
    const { serving, stop } = state.roster;
    if (serving?.epoch === holder.token) return clock.now() < noticeUntil;
    return stop?.epoch === holder.token && node.health().isReady;
  };
  try {
    while (clock.now() < until && mustWait()) await pause(clock, POLL_MS);
  } catch {
    // A node that is out of service is no part of a quorum.
  }
}
