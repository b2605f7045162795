// Detects this node's removal: a leader learns of it from its own log, any other node from a peer that rejects it. A
// node that was paused gets the oldest messages first and may have been re-added, so it waits briefly before it stops.
// Stopping is final, so it then polls its peers, and keeps running until a peer with a leader confirms that it is not
// being added. A peer whose log has diverged from this one can't remove the node, which then stops as diverged: the data
// of a removed node may be set aside, and here it may be the only copy of acknowledged writes.

import { type LogIndex, NO_NODE, type NodeId } from '../engine/raft/types.ts';
import type { Introduction } from '../engine/wire/introduction.ts';
import type { Context } from './context.ts';
import { compareHistories, evidenceOf } from './fork.ts';
import { MembershipPoll } from './poll.ts';

/** A leader that has applied its own removal also needs this time, to tell its followers of the commit. */
const GRACE_MS = { log: 300, peer: 250 };
/** How long to wait for the answers to a poll. The first wait is short, because the answers usually confirm. */
const POLL_MS = { first: 50, later: 250 };
/**
 * add() first probes a node for its birth. Its log entry follows within this time, unless the cluster is in trouble.
 */
const PROBE_TO_ADD_MS = 1000;
/**
 * The most times that a hint of being re-added delays the stop. Hints can mislead: a probe may have another reason, and
 * a pending member may be another replica.
 */
const DELAYS_MAX = 8;

interface PendingRemoval {
  readonly kind: 'pending';
  /** The index of a configuration that does not list this replica. */
  readonly index: LogIndex;
  /** The handshake that has that configuration; null if it is in the local log. */
  readonly report: Introduction | null;
  polls: number;
  delays: number;
}

type State = { readonly kind: 'listed' } | PendingRemoval | { readonly kind: 'removed' };

export class Removal {
  /** The local log has listed this replica. Until then it replays configurations from before it was added. */
  wasListed = false;
  readonly poll: MembershipPoll;
  readonly #node: Context;
  #state: State = { kind: 'listed' };
  /** The last leader under which the address book changed. */
  #leader: NodeId = NO_NODE;
  #probedAt = Number.NEGATIVE_INFINITY;

  constructor(node: Context) {
    this.#node = node;
    this.poll = new MembershipPoll(node);
  }

  get stays(): boolean {
    return this.#state.kind === 'listed';
  }

  /** The first poll has not confirmed the removal. */
  get isUnconfirmed(): boolean {
    return this.#state.kind === 'pending' && this.#state.polls > 1;
  }

  /** A member that does not list this replica, and contacts it all the same, may be about to add it. */
  recordContact(by: Introduction): void {
    const node = this.#node;
    // A peer with a lower index dials this node because of the configuration that this node reports.
    if (by.index >= node.book.newest.index && !node.isListedBy(by)) this.#probedAt = node.facts.now;
  }

  bookChanged(): void {
    const { leader } = this.#node.facts;
    if (leader !== NO_NODE) this.#leader = leader;
    this.wasListed ||= this.#node.isListedIn(this.#node.book.newest);
  }

  /** A leader sends its log to members only, so a follower that is sent its own removal has been added again. */
  checkLog(): void {
    const node = this.#node;
    if (this.#leader !== node.settings.id) return;
    const isListed = node.isListedIn(node.book.committed) || node.isListedIn(node.book.newest);
    if (this.wasListed && !isListed) this.#startGracePeriod(node.book.committed.index, null);
  }

  reportedByPeer(report: Introduction): void {
    const { index } = report;
    if (this.stays || this.#isSecondRemoval(index)) this.#startGracePeriod(index, report);
  }

  /** Whether the local log has re-added this replica during the wait, and the removal at `index` is later still. */
  #isSecondRemoval(index: LogIndex): boolean {
    if (this.#state.kind !== 'pending') return false;
    return index > this.#node.book.newest.index && this.#isAddedAfter(this.#state.index, null);
  }

  /** Called when the wait is over. `reported` is the newest configuration of a peer, if the local log lacks it. */
  decide(reported: Introduction | null): void {
    const state = this.#state;
    if (state.kind !== 'pending') return;
    if (this.#isAddedAfter(state.index, reported)) this.#state = { kind: 'listed' };
    else if (this.#node.settings.confirmsRemoval) this.#confirm(state);
    else this.#end(state.report);
  }

  #confirm(state: PendingRemoval): void {
    const answer = state.polls === 0 ? null : this.poll.newest;
    if (answer !== null && answer.index >= state.index && !this.#node.isListedBy(answer)) {
      if (!this.#mayBeAdded(answer) || state.delays === DELAYS_MAX)
        return this.#end(state.report === null ? null : answer);
      state.delays += 1;
    }
    if (state.polls === 1) this.#node.emit({ kind: 'endDelayed' });
    const ms = state.polls === 0 ? POLL_MS.first : POLL_MS.later;
    state.polls += 1;
    this.poll.start();
    this.#node.emit({ kind: 'setTimer', timer: 'removal', ms });
  }

  #mayBeAdded({ members }: Introduction): boolean {
    const { facts, settings } = this.#node;
    const isExpected = members.some(({ id, birth }) => id === settings.id && birth === 0);
    return isExpected || facts.now - this.#probedAt < PROBE_TO_ADD_MS;
  }

  /** @param report The handshake that the removal rests on; null if the local log has it. */
  #end(report: Introduction | null): void {
    const node = this.#node;
    this.#state = { kind: 'removed' };
    if (report === null) return node.emit({ kind: 'removed', by: 'log' });
    const { history } = node.facts;
    const own = history ? evidenceOf(history, report.history?.commitIndex ?? 0) : null;
    // The files stay in place, and are compared again before they are set aside.
    const found = compareHistories([own], { ...report, origin: null });
    if (found.kind !== 'forked') node.emit({ kind: 'removed', by: 'peer' });
    else node.emit({ kind: 'diverged', index: found.index, peerAddress: report.address });
  }

  #isAddedAfter(index: LogIndex, reported: Introduction | null): boolean {
    const { newest } = this.#node.book;
    if (newest.index > index && this.#node.isListedIn(newest) && !this.#hasMissed(index))
      return true;
    return reported !== null && reported.index > index && this.#node.isListedBy(reported);
  }

  /**
   * Whether the local log lacks the removal. A log that re-adds this replica also contains its removal; a log without
   * the removal holds entries of a deposed leader.
   */
  #hasMissed(removal: LogIndex): boolean {
    const { book, facts, settings } = this.#node;
    const follows = facts.leader !== NO_NODE && !facts.isLeader;
    return (
      !follows &&
      book.committed.index < removal &&
      book.allVersionsList(settings.id, settings.birth)
    );
  }

  #startGracePeriod(index: LogIndex, report: Introduction | null): void {
    if (this.#state.kind === 'removed') return;
    this.#state = { kind: 'pending', index, report, polls: 0, delays: 0 };
    const ms = report === null ? GRACE_MS.log : GRACE_MS.peer;
    this.#node.emit({ kind: 'setTimer', timer: 'removal', ms });
  }
}
