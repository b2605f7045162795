// Proposals between propose() and the core. They are collected during a turn, submitted in batches at its end, and held
// back while the leader is unreachable.

import type { Clock } from '../../base/clock.ts';
import { KontikiError } from '../../base/errors.ts';
import type { Input } from '../raft/io.ts';
import type { ConfigChange, LogIndex, NodeId, Proposal } from '../raft/types.ts';
import { NO_NODE } from '../raft/types.ts';
import type { ProposalSink, RaftCore } from './driver-types.ts';
import { OverloadRejections } from './overload-rejections.ts';
import {
  createBatch,
  type Payload,
  type ProposalBatch,
  type ProposalTracker,
} from './proposals.ts';

/** One batch is forwarded as one message. */
const BATCH_PROPOSALS_MAX = 4096;
const BATCH_BYTES_MAX = 4 * 1024 * 1024;
const TOO_SLOW =
  'commands arrive faster than the local state machine applies them. Try again after a short pause.';

/** Collects the proposals of a turn, and submits them to the core in batches. */
export class Intake {
  readonly #core: RaftCore;
  readonly #tracker: ProposalTracker;
  readonly #clock: Clock;
  readonly #refusals: OverloadRejections;
  readonly #entryBytesMax: number;
  readonly #requestTimeoutMs: number;
  readonly #isLate: () => boolean;
  readonly #isLinkUp: (peer: NodeId) => boolean;
  #proposals: Proposal[] = [];
  #sinks: ProposalSink[] = [];
  #bytes = 0;
  /** The timeout of the proposals being collected; a batch times out as a whole. */
  #timeoutMs = 0;
  /** Full batches of this turn, and membership changes, in order. */
  #toSubmit: ProposalBatch[] = [];
  #nextBatch: number;
  /** Peers that could not be reached lately and have not been heard since. */
  readonly #down = new Set<NodeId>();
  #retryParked = false;

  /** @param firstBatch Random, so that no answer to an earlier run of this node matches a batch. */
  constructor(
    parts: {
      readonly core: RaftCore;
      readonly tracker: ProposalTracker;
      readonly clock: Clock;
      readonly entryBytesMax: number;
      readonly requestTimeoutMs: number;
      /** Whether a command proposed now would be applied after its caller has timed out. */
      readonly isLate: () => boolean;
      readonly isLinkUp: (peer: NodeId) => boolean;
    },
    firstBatch: number,
  ) {
    this.#core = parts.core;
    this.#tracker = parts.tracker;
    this.#clock = parts.clock;
    this.#refusals = new OverloadRejections(parts.clock);
    this.#entryBytesMax = parts.entryBytesMax;
    this.#requestTimeoutMs = parts.requestTimeoutMs;
    this.#isLate = parts.isLate;
    this.#isLinkUp = parts.isLinkUp;
    this.#nextBatch = firstBatch;
  }

  propose(proposal: Proposal, sink: ProposalSink, timeoutMs = this.#requestTimeoutMs): void {
    const { length } = proposal.data;
    if (!this.#admit(length, sink)) return;
    if (timeoutMs !== this.#timeoutMs) this.#closeBatch();
    this.#timeoutMs = timeoutMs;
    this.#proposals.push(proposal);
    this.#sinks.push(sink);
    this.#bytes += length;
    const full = this.#proposals.length === BATCH_PROPOSALS_MAX;
    if (full || this.#bytes >= BATCH_BYTES_MAX) this.#closeBatch();
  }

  changeMembership(
    changes: readonly ConfigChange[],
    data: Uint8Array,
    expectedConfigIndex: LogIndex,
    sink: ProposalSink,
  ): void {
    if (!this.#admit(data.length, sink)) return;
    this.#closeBatch();
    const change = { changes, data, expectedConfigIndex };
    this.#timeoutMs = this.#requestTimeoutMs;
    this.#add({ kind: 'changeMembership', ...change }, [sink], data.length);
  }

  /** Called at the end of a turn: submits the collected batches to the core. */
  submit(): void {
    this.#closeBatch();
    if (this.#retryParked) this.#takeParked();
    if (this.#toSubmit.length === 0) return;
    const { leader } = this.#core;
    // One by one, so that if the core fails, failAll() still finds those that were not submitted.
    for (let batch = this.#toSubmit.shift(); batch !== undefined; batch = this.#toSubmit.shift()) {
      // A batch sent to a leader that is out of reach would be lost, with an unknown outcome.
      if (this.#isOutOfReach(leader)) {
        this.#tracker.park(batch);
        continue;
      }
      this.#tracker.add(batch, leader);
      this.#core.step(inputOf(batch));
    }
  }

  /** Retries, in this turn, the proposals that were refused because there was no leader. */
  tick(): void {
    this.#retryParked = this.#tracker.hasParked;
  }

  /** Whether there is something to submit at the end of the turn. */
  get hasWork(): boolean {
    return this.#retryParked || this.#proposals.length > 0 || this.#toSubmit.length > 0;
  }

  linkDown(peer: NodeId): void {
    this.#down.add(peer);
    this.#tracker.linkLost(peer);
  }

  linkUp(peer: NodeId): void {
    this.heardFrom(peer);
    this.#retryParked = this.#tracker.hasParked;
  }

  heardFrom(peer: NodeId): void {
    if (this.#down.size > 0) this.#down.delete(peer);
  }

  failAll(error: KontikiError): void {
    this.#closeBatch();
    const toSubmit = this.#toSubmit;
    this.#toSubmit = [];
    for (const batch of toSubmit) this.#tracker.failRest(batch, error);
  }

  #admit(bytes: number, sink: ProposalSink): boolean {
    if (bytes > this.#entryBytesMax) {
      const text = `the command has ${bytes} bytes, but the limit is ${this.#entryBytesMax}.`;
      sink.failed(new KontikiError('TOO_LARGE', 'not-applied', `${text} Split it.`));
      return false;
    }
    const isLate = this.#isLate();
    if (!isLate && this.#tracker.reserve(bytes)) return true;
    this.#refusals.add(sink, () =>
      isLate ? new KontikiError('OVERLOADED', 'not-applied', TOO_SLOW) : overloaded('commands'),
    );
    return false;
  }

  /** Whether the leader is unreachable. Its messages may arrive before this node has a connection to it. */
  #isOutOfReach(leader: NodeId): boolean {
    if (this.#core.isLeader || leader === NO_NODE) return false;
    return this.#down.has(leader) || !this.#isLinkUp(leader);
  }

  #takeParked(): void {
    this.#retryParked = false;
    const { leader } = this.#core;
    if (leader === NO_NODE || this.#isOutOfReach(leader)) return;
    for (const batch of this.#tracker.takeParked()) {
      batch.number = this.#nextBatch++;
      this.#toSubmit.push(batch);
    }
  }

  /** Turns the collected proposals into a batch, which gets one receipt. */
  #closeBatch(): void {
    if (this.#proposals.length === 0) return;
    this.#add({ kind: 'propose', proposals: this.#proposals }, this.#sinks, this.#bytes);
    this.#proposals = [];
    this.#sinks = [];
    this.#bytes = 0;
  }

  #add(payload: Payload, sinks: ProposalSink[], bytes: number): void {
    const expiresAt = this.#clock.now() + this.#timeoutMs;
    this.#toSubmit.push(createBatch(this.#nextBatch++, expiresAt, payload, sinks, bytes));
  }
}

/** A random first number, so that a restarted node does not repeat the numbers of its last run. */
export function randomStart(random: () => number): number {
  return 1 + Math.floor(random() * 2 ** 40) * 2 ** 12;
}

/** The core's input for a batch. The batch's number changes when it is resubmitted. */
function inputOf({ number: batch, payload }: ProposalBatch): Input {
  if (payload.kind === 'propose') return { kind: 'propose', batch, proposals: payload.proposals };
  const { kind, changes, data, expectedConfigIndex } = payload;
  return { kind, batch, changes, data, expectedConfigIndex };
}

export function overloaded(what: string): KontikiError {
  const text = `too many ${what} are pending on this node. Try again after a short pause.`;
  return new KontikiError('OVERLOADED', 'not-applied', text);
}
