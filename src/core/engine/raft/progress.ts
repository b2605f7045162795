// The leader's view of one follower: what it has, what it was sent, and how much may be in flight.
//
// - probe: one append at a time until the follower's log is found to agree at prev;
// - replicate: appends follow each other without waiting, within the inflight bounds (§10.2);
// - snapshot: the entries it needs are compacted; it gets chunks, no appends.

import { assert } from './assert.ts';
import type { AppendAccepted } from './messages.ts';
import type { ProgressReport, ProgressState } from './report.ts';
import type { LogIndex, NodeId, SnapshotMeta } from './types.ts';

/** Acknowledged appends are removed from the front of the window once there are this many. */
const INFLIGHT_CUT = 256;

const NO_PROMISE = { round: 0, patienceMs: 0 };

interface InflightAppend {
  readonly last: LogIndex;
  readonly bytes: number;
}

/** A snapshot on its way to the follower. */
export interface SnapshotTransfer {
  /** Null until the driver has said which snapshot it reads from. */
  meta: SnapshotMeta | null;
  /** The follower has everything before this offset. */
  offset: number;
  /** Ticks since a chunk was asked for or sent; at an election timeout it is sent again. */
  idleTicks: number;
}

/** The leader's nextIndex and matchIndex for one follower, with the state of its flow control. */
export class Progress {
  readonly id: NodeId;
  /** Highest index known to be durable on the follower. Never decreases within a term. */
  matchIndex: LogIndex = 0;
  /** Index of the next entry to send; always above matchIndex. Optimistic in replicate. */
  nextIndex: LogIndex;
  state: ProgressState = 'probe';
  /** In probe: an append is out, wait for its reply or the next heartbeat. */
  probing = false;
  transfer: SnapshotTransfer | null = null;
  /** The follower has its log but has lost its state, so it gets a snapshot in parallel with the entries. */
  lacksState = false;
  ticksSinceContact = 0;
  /**
   * The round in which the follower was added; 0 if it has been a member for the whole term. A reply to an earlier round
   * comes from an earlier member with this id, which may have had another disk.
   */
  readonly firstRound: number;
  /** Highest round that this follower has echoed in this term. */
  ackedRound = 0;
  /** The leader's round when the link to this follower last failed. */
  unreachableRound = -1;
  /** The newest round that the follower has accepted, and the times that it has named in its reply. */
  promise: Pick<AppendAccepted, 'round' | 'patienceMs' | 'restMs'> = NO_PROMISE;
  /** Highest round sent to this follower. */
  sentRound = 0;
  /** It gets a heartbeat unless it has been sent this round or a later one. */
  wantedRound: number;
  /** The leader's count of `echoes` when `ackedRound` last rose. */
  echoNumber = 0;
  /** Highest leaderCommit sent to this follower. */
  sentCommit: LogIndex = 0;
  /** The highest index whose commit a caller on this follower is waiting for, after a forwarded command or read. */
  awaitedCommit: LogIndex = 0;
  #inflight: InflightAppend[] = [];
  #inflightHead = 0;
  #inflightBytes = 0;

  constructor(id: NodeId, nextIndex: LogIndex, firstRound = 0) {
    this.id = id;
    this.firstRound = firstRound;
    this.wantedRound = firstRound;
    this.nextIndex = nextIndex;
  }

  get inflightMessages(): number {
    return this.#inflight.length - this.#inflightHead;
  }

  get inflightBytes(): number {
    return this.#inflightBytes;
  }

  /**
   * The index up to which the follower's log is known to share the leader's history. A link that has failed may come
   * back to a process with another disk, so nothing is known until the follower has answered a later round.
   */
  get verifiedIndex(): LogIndex {
    return this.ackedRound > this.unreachableRound ? this.matchIndex : 0;
  }

  becomeProbe(nextIndex: LogIndex): void {
    this.#enter('probe');
    this.nextIndex = Math.max(nextIndex, this.matchIndex + 1);
  }

  becomeReplicate(): void {
    this.#enter('replicate');
  }

  becomeSnapshot(): void {
    this.#enter('snapshot');
    this.beginTransfer();
  }

  beginTransfer(): void {
    this.transfer = { meta: null, offset: 0, idleTicks: 0 };
  }

  /** An old or repeated ack changes nothing. */
  maybeAdvance(match: LogIndex): void {
    this.#freeTo(match);
    if (match <= this.matchIndex) return;
    this.matchIndex = match;
    this.nextIndex = Math.max(this.nextIndex, match + 1);
  }

  sentAppend(last: LogIndex, bytes: number): void {
    if (this.state === 'probe') {
      this.probing = true;
      return;
    }
    assert(last >= this.nextIndex, 'an append in replicate moves nextIndex forward');
    this.nextIndex = last + 1;
    this.#inflight.push({ last, bytes });
    this.#inflightBytes += bytes;
  }

  isPaused(messagesMax: number, bytesMax: number): boolean {
    if (this.state === 'probe') return this.probing;
    if (this.state === 'snapshot') return true;
    return this.inflightMessages >= messagesMax || this.#inflightBytes >= bytesMax;
  }

  report(learner: boolean): ProgressReport {
    return {
      id: this.id,
      state: this.state,
      matchIndex: this.matchIndex,
      nextIndex: this.nextIndex,
      inflightMessages: this.inflightMessages,
      inflightBytes: this.#inflightBytes,
      ticksSinceContact: this.ticksSinceContact,
      learner,
    };
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.probing = false;
    if (!this.lacksState) this.transfer = null;
    this.#inflight = [];
    this.#inflightHead = 0;
    this.#inflightBytes = 0;
  }

  #freeTo(match: LogIndex): void {
    while (this.#inflightHead < this.#inflight.length) {
      const append = this.#inflight[this.#inflightHead]!;
      if (append.last > match) break;
      this.#inflightBytes -= append.bytes;
      this.#inflightHead += 1;
    }
    if (this.#inflightHead === 0) return;
    // Under steady load the window never empties, so the freed front is cut off in larger pieces.
    if (this.#inflightHead === this.#inflight.length || this.#inflightHead >= INFLIGHT_CUT) {
      this.#inflight = this.#inflight.slice(this.#inflightHead);
      this.#inflightHead = 0;
    }
  }
}
