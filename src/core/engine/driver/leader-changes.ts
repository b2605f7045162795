// Reports each change of the leader to the parts of the driver and to its owner, at the start of a turn.

import type { Clock } from '../../base/clock.ts';
import { type LogIndex, NO_NODE, type NodeId } from '../raft/types.ts';
import type { DriverEvents, RaftCore } from './driver-types.ts';
import type { PeerPresence } from './peer-presence.ts';
import type { ProposalTracker } from './proposals.ts';
import type { Transfer } from './transfer.ts';

interface LeaderChangeParts {
  readonly core: RaftCore;
  readonly clock: Clock;
  readonly events: DriverEvents;
  readonly tracker: ProposalTracker;
  readonly presence: PeerPresence;
  readonly transfer: Transfer;
  /** Sends the waiting calls to the new leader. */
  resend(): void;
}

/** Reports each change of the leader to the parts of the driver and to its owner. */
export class LeaderChanges {
  readonly #parts: LeaderChangeParts;
  #seenLeader: NodeId = NO_NODE;
  #seenLeading = false;
  /** Proposals may still wait for entries of a previous leader. */
  #hasOlderProposals = false;

  constructor(parts: LeaderChangeParts) {
    this.#parts = parts;
  }

  get isPending(): boolean {
    const { leader, isLeader } = this.#parts.core;
    return leader !== this.#seenLeader || isLeader !== this.#seenLeading;
  }

  announce(): void {
    if (!this.isPending) return;
    const { core, clock, events, tracker, presence, transfer, resend } = this.#parts;
    const { leader, isLeader } = core;
    this.#seenLeader = leader;
    this.#seenLeading = isLeader;
    if (leader !== NO_NODE) tracker.leaderChanged(leader);
    presence.leaderChanged();
    if (leader !== NO_NODE && presence.isReported) {
      this.#hasOlderProposals = true;
      resend();
    }
    transfer.check(clock.now());
    if (events.leaderChanged === undefined) return;
    const { currentTerm, role } = core.report();
    events.leaderChanged(leader, currentTerm, role);
  }

  /** Fails the proposals of earlier terms once an entry of the current term is applied, because none of them can follow it. */
  appliedTo(index: LogIndex): void {
    if (!this.#hasOlderProposals) return;
    const { core, tracker } = this.#parts;
    if (core.entryAt(index)?.term !== core.currentTerm) return;
    this.#hasOlderProposals = false;
    tracker.failOlderTerms(index, core.currentTerm);
  }
}
