// Tracks each proposal of this node, from propose() to its answer. Proposals are handled in
// batches (one batch a turn), so the cost of one is an array slot:
//
//   waiting for a receipt    in the core, or handed on to the leader
//   placed                   its (index, term) is known; answered when that index is applied
//   parked                   refused because nobody led; proposed again at a tick, until it expires
//
// A failure's outcome is exact: `not-applied` only where the log can no longer hold the command.

import { KontikiError, type Outcome } from '../../base/errors.ts';
import type { Receipt } from '../raft/io.ts';
import type { RefusalReason } from '../raft/messages.ts';
import type { ConfigChange, LogIndex, NodeId, Proposal, Term } from '../raft/types.ts';
import type { ProposalSink } from './driver-types.ts';
import { refusalError } from './errors.ts';

export type Payload =
  | { readonly kind: 'propose'; readonly proposals: readonly Proposal[] }
  | {
      readonly kind: 'changeMembership';
      readonly changes: readonly ConfigChange[];
      readonly data: Uint8Array;
      readonly expectedConfigIndex: LogIndex;
    };

export interface ProposalBatch {
  number: number;
  /** The batch fails when it has no answer by then. */
  readonly expiresAt: number;
  /** The sink of each proposal; null once it is answered. */
  readonly sinks: (ProposalSink | null)[];
  /** The input for the core, kept so that the batch can be resubmitted after a refusal. */
  readonly payload: Payload;
  readonly bytes: number;
  /** The leader at the time the batch was submitted. */
  leader: NodeId;
  /** Why the core refused the batch, if it is parked. */
  refusal: RefusalReason;
  first: LogIndex;
  term: Term;
  unanswered: number;
}

export interface TrackerLimits {
  readonly pendingMax: number;
  readonly pendingBytesMax: number;
}

/** Refusals that end once a leader is established. */
const TRANSIENT_REFUSALS: ReadonlySet<RefusalReason> = new Set<RefusalReason>([
  'noLeader',
  'notLeader',
  'notReady',
  'transferring',
]);

/** Tracks each proposal of this node until its sink has an answer. */
export class ProposalTracker {
  readonly #limits: TrackerLimits;
  readonly #unplaced = new Map<number, ProposalBatch>();
  /** Batches in the order of their receipts; `#head` is the first one that is not done. */
  #placed: ProposalBatch[] = [];
  #head = 0;
  /** False once a new leader has reassigned an index, so that one index may belong to two batches. */
  #ascending = true;
  #parked: ProposalBatch[] = [];
  /** Applying has started for the entries up to this index, so it is too late to ask for their results. */
  #begunIndex: LogIndex;
  /** Where awaits() found the last batch, at or after `#head`. */
  #searchCursor = 0;
  #count = 0;
  #bytes = 0;

  constructor(limits: TrackerLimits, appliedIndex: LogIndex) {
    this.#limits = limits;
    this.#begunIndex = appliedIndex;
  }

  get count(): number {
    return this.#count;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Counts one more proposal against the limits. Returns false if it exceeds them and must be refused. */
  reserve(bytes: number): boolean {
    const { pendingMax, pendingBytesMax } = this.#limits;
    if (this.#count >= pendingMax) return false;
    if (this.#bytes + bytes > pendingBytesMax && this.#count > 0) return false;
    this.#count += 1;
    this.#bytes += bytes;
    return true;
  }

  /** Starts tracking a batch that is being submitted to the core. Its proposals are already reserved. */
  add(batch: ProposalBatch, leader: NodeId): void {
    batch.leader = leader;
    this.#unplaced.set(batch.number, batch);
  }

  receipt(receipt: Receipt): void {
    const batch = this.#unplaced.get(receipt.batch);
    if (batch === undefined) return; // expired, or given up when its leader went
    this.#unplaced.delete(receipt.batch);
    if (receipt.first === null) this.#refused(batch, receipt);
    else this.#place(batch, receipt.first.index, receipt.first.term);
  }

  /** Whether a proposer here waits for the entry (index, term). Asked in log order. */
  awaits(index: LogIndex, term: Term): boolean {
    if (this.#head === this.#placed.length) return false;
    if (!this.#ascending) {
      return this.#placed.slice(this.#head).some(batch => isIn(batch, index, term));
    }
    let at = Math.max(this.#searchCursor, this.#head);
    while (at < this.#placed.length && lastOf(this.#placed[at]!) < index) at += 1;
    this.#searchCursor = at;
    return at < this.#placed.length && isIn(this.#placed[at]!, index, term);
  }

  /** Entries up to here are being applied: a receipt that arrives from now on is too late for their results. */
  applyingTo(index: LogIndex): void {
    this.#begunIndex = index;
  }

  /** The entry (index, term) was applied here with this result. Called in log order. */
  applied(index: LogIndex, term: Term, result: unknown): void {
    const sink = this.#take(index, term);
    if (sink !== null) sink.applied(result, index, term);
  }

  /** The entry (index, term) is committed but was rejected with this error, and had no effect. */
  rejected(index: LogIndex, term: Term, error: KontikiError): void {
    const sink = this.#take(index, term);
    if (sink !== null) sink.failed(error);
  }

  /** All entries up to here are applied, and their outcomes are final. */
  appliedTo(index: LogIndex): void {
    this.#begunIndex = index;
    this.#dropDone();
  }

  /**
   * The entry (index, term) is applied, so no later entry of an earlier term can be committed. Their callers need not wait
   * until other commands fill those indexes.
   */
  failOlderTerms(index: LogIndex, term: Term): void {
    for (const batch of this.#placed.slice(this.#head)) {
      if (batch.term < term && lastOf(batch) > index) this.failRest(batch, overwritten());
    }
  }

  /** A snapshot replaced the entries up to this index, so their results are not known on this node. */
  skippedTo(index: LogIndex): void {
    for (const batch of this.#placed.slice(this.#head)) {
      this.#loseResults(batch, Math.min(index, lastOf(batch)));
    }
    this.appliedTo(index);
  }

  /** Holds a reserved batch that can't be submitted now. */
  park(batch: ProposalBatch): void {
    this.#parked.push(batch);
  }

  /** Returns the batches to resubmit, under new numbers. */
  takeParked(): ProposalBatch[] {
    const parked = this.#parked;
    if (parked.length > 0) this.#parked = [];
    return parked;
  }

  get hasParked(): boolean {
    return this.#parked.length > 0;
  }

  /** The leader changed: fails the batches that still wait for a receipt from the previous one. */
  leaderChanged(leader: NodeId): void {
    for (const batch of this.#unplaced.values()) {
      if (batch.leader !== leader) this.#giveUp(batch, leaderChanged);
    }
  }

  /** Messages to or from this peer were lost: a proposal or its receipt may be among them. */
  linkLost(peer: NodeId): void {
    for (const batch of this.#unplaced.values()) {
      if (batch.leader === peer) this.#giveUp(batch, linkLost);
    }
  }

  /** @param leaderError Returns the reason why no leader is reachable now, or null if one is. */
  expire(now: number, leaderError: () => KontikiError | null = () => null): void {
    if (this.count === 0) return;
    for (const batch of this.#unplaced.values()) {
      if (batch.expiresAt <= now) this.#giveUp(batch, timedOut);
    }
    for (let i = this.#head; i < this.#placed.length; i++) {
      const batch = this.#placed[i]!;
      if (batch.expiresAt <= now && batch.unanswered > 0) this.failRest(batch, timedOut());
    }
    this.#dropDone();
    if (this.#parked.some(batch => batch.expiresAt <= now)) {
      const parked = this.#parked;
      this.#parked = parked.filter(batch => batch.expiresAt > now);
      for (const batch of parked) {
        if (batch.expiresAt > now) continue;
        this.failRest(batch, leaderError() ?? refusalError(batch.refusal));
      }
    }
  }

  /** Fails everything as the node stops. Parked batches are 'not-applied'; all others have an unknown outcome. */
  failAll(make: (outcome: Outcome) => KontikiError): void {
    const parked = this.#parked;
    const placed = this.#placed.slice(this.#head);
    const unplaced = [...this.#unplaced.values()];
    this.#parked = [];
    this.#placed = [];
    this.#head = 0;
    this.#unplaced.clear();
    for (const batch of parked) this.failRest(batch, make('not-applied'));
    for (const batch of [...placed, ...unplaced]) this.failRest(batch, make('unknown'));
  }

  /** Fails the proposals of the batch that have no answer yet. */
  failRest(batch: ProposalBatch, error: KontikiError): void {
    for (let i = 0; i < batch.sinks.length; i++) {
      const sink = batch.sinks[i];
      if (sink === null || sink === undefined) continue;
      this.#answered(batch, i);
      sink.failed(error);
    }
  }

  #refused(batch: ProposalBatch, receipt: Receipt): void {
    const reason = receipt.refusal ?? 'notLeader';
    batch.refusal = reason;
    if (TRANSIENT_REFUSALS.has(reason)) this.#parked.push(batch);
    else this.failRest(batch, refusalError(reason));
  }

  #place(batch: ProposalBatch, first: LogIndex, term: Term): void {
    batch.first = first;
    batch.term = term;
    const before = this.#placed[this.#placed.length - 1];
    if (this.#head < this.#placed.length && before !== undefined && first <= lastOf(before)) {
      this.#ascending = false;
    }
    // The receipt arrived after its entries were applied, so their results were not captured.
    if (first <= this.#begunIndex) {
      this.#loseResults(batch, Math.min(this.#begunIndex, lastOf(batch)));
    }
    if (batch.unanswered > 0) this.#placed.push(batch);
  }

  /**
   * Removes and returns the sink that waits for (index, term). Fails sinks that wait for another term at this index.
   */
  #take(index: LogIndex, term: Term): ProposalSink | null {
    if (this.#head === this.#placed.length) return null;
    if (!this.#ascending) return this.#takeAmongMany(index, term);
    let batch = this.#placed[this.#head];
    while (batch !== undefined && lastOf(batch) < index) batch = this.#placed[++this.#head];
    if (batch === undefined || index < batch.first) return null;
    return this.#takeFrom(batch, index, term);
  }

  #takeAmongMany(index: LogIndex, term: Term): ProposalSink | null {
    let found: ProposalSink | null = null;
    for (const batch of this.#placed.slice(this.#head)) {
      if (index < batch.first || lastOf(batch) < index) continue;
      found = this.#takeFrom(batch, index, term) ?? found;
    }
    return found;
  }

  #takeFrom(batch: ProposalBatch, index: LogIndex, term: Term): ProposalSink | null {
    const offset = index - batch.first;
    const sink = batch.sinks[offset];
    if (sink === null || sink === undefined) return null;
    this.#answered(batch, offset);
    if (batch.term === term) return sink;
    // Another entry is committed at this index, and no index is committed twice (State Machine Safety, Figure 3), so
    // this proposal can never be committed.
    sink.failed(overwritten());
    return null;
  }

  #answered(batch: ProposalBatch, offset: number): void {
    batch.sinks[offset] = null;
    batch.unanswered -= 1;
    this.#count -= 1;
    if (batch.unanswered === 0) this.#bytes -= batch.bytes;
  }

  #loseResults(batch: ProposalBatch, to: LogIndex): void {
    for (let index = batch.first; index <= to; index++) {
      const sink = batch.sinks[index - batch.first];
      if (sink === null || sink === undefined) continue;
      this.#answered(batch, index - batch.first);
      sink.failed(resultLost());
    }
  }

  #giveUp(batch: ProposalBatch, make: () => KontikiError): void {
    this.#unplaced.delete(batch.number);
    this.failRest(batch, make());
  }

  #dropDone(): void {
    if (this.#placed.length === 0) return;
    while (this.#head < this.#placed.length) {
      const batch = this.#placed[this.#head]!;
      if (batch.unanswered > 0) break;
      this.#head += 1;
    }
    if (this.#head === this.#placed.length) {
      this.#placed = [];
      this.#head = 0;
      this.#searchCursor = 0;
      this.#ascending = true;
    } else if (this.#head > 1024) {
      this.#placed = this.#placed.slice(this.#head);
      this.#head = 0;
      this.#searchCursor = 0;
    }
  }
}

export function createBatch(
  number: number,
  expiresAt: number,
  payload: Payload,
  sinks: (ProposalSink | null)[],
  bytes: number,
): ProposalBatch {
  const unanswered = sinks.length;
  const place = { leader: 0, refusal: 'noLeader' as const, first: 0, term: 0 };
  return { number, expiresAt, payload, sinks, bytes, unanswered, ...place };
}

function lastOf(batch: ProposalBatch): LogIndex {
  return batch.first + batch.sinks.length - 1;
}

function isIn(batch: ProposalBatch, index: LogIndex, term: Term): boolean {
  if (batch.term !== term || index < batch.first) return false;
  return (batch.sinks[index - batch.first] ?? null) !== null;
}

export const RETRY_UNKNOWN =
  'Read the state before trying again, or use a session, which retries safely.';

function timedOut(): KontikiError {
  const text = 'the command was not committed in time, but may still be committed later.';
  return new KontikiError('TIMEOUT', 'unknown', `${text} ${RETRY_UNKNOWN}`);
}

function leaderChanged(): KontikiError {
  const text = 'the leader changed before it answered the command.';
  return new KontikiError('LEADER_CHANGED', 'unknown', `${text} ${RETRY_UNKNOWN}`);
}

function linkLost(): KontikiError {
  const text = 'the connection to the leader broke before it answered the command.';
  return new KontikiError('LEADER_CHANGED', 'unknown', `${text} ${RETRY_UNKNOWN}`);
}

function overwritten(): KontikiError {
  const text = 'a new leader overwrote the command before it was committed.';
  return new KontikiError('LEADER_CHANGED', 'not-applied', `${text} Try again.`);
}

function resultLost(): KontikiError {
  const text =
    'the result of the command is not known, because this node skipped its log entry (a snapshot was installed).';
  return new KontikiError('RESULT_LOST', 'unknown', `${text} ${RETRY_UNKNOWN}`);
}
