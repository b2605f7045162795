// Counts a node's proposals and leader changes, and publishes them on the process's diagnostics channels.

import type { Clock } from '../../../core/base/clock.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import type { LogIndex, NodeId, Term } from '../../../core/engine/raft/types.ts';
import type { TraceContext } from '../formats/envelope.ts';
import { RunningTotal } from './running-total.ts';

/** The part of a node:diagnostics_channel channel that is used here. */
export interface Channel {
  readonly hasSubscribers: boolean;
  publish(message: unknown): void;
}

/** The event published on `kontiki.propose` when a proposal completes. */
export interface ProposeEvent {
  readonly node: NodeId;
  readonly durationMs: number;
  /** The log index of the command; 0 if the proposal failed. */
  readonly index: LogIndex;
  readonly error: KontikiError | null;
  readonly trace: TraceContext | undefined;
}

/** The event published on `kontiki.leader` when the leader changes. */
export interface LeaderEvent {
  readonly node: NodeId;
  /** The leader's id, or 0 if no leader is known. */
  readonly leader: NodeId;
  readonly term: Term;
}

export interface MeterParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly channel: (name: string) => Channel;
}

export const NO_CHANNEL: Channel = { hasSubscribers: false, publish() {} };

export class Meter {
  readonly id: NodeId;
  readonly totals = {
    sentBytes: new RunningTotal<NodeId>(),
    receivedBytes: new RunningTotal<NodeId>(),
    ticksSkipped: new RunningTotal<NodeId>(),
  };
  readonly #clock: Clock;
  readonly #proposals: Channel;
  readonly #leaders: Channel;
  proposals = 0;
  proposalsFailed = 0;
  proposalSeconds = 0;
  leaderChanges = 0;
  /** The proposals of locks, schedules and maps, which the metrics leave out. */
  readonly internalProposals = { count: 0, ms: 0 };
  readonly #internal: Recorder;

  constructor({ id, clock, channel }: MeterParts) {
    this.id = id;
    this.#clock = clock;
    this.#proposals = channel('kontiki.propose');
    this.#leaders = channel('kontiki.leader');
    this.#internal = {
      id,
      now: () => clock.now(),
      answered: ({ durationMs }) => {
        this.internalProposals.count += 1;
        this.internalProposals.ms += durationMs;
      },
    };
  }

  now(): number {
    return this.#clock.now();
  }

  watched(sink: ProposalSink, trace: TraceContext | undefined): ProposalSink {
    return new WatchedSink(this, sink, trace);
  }

  /** Counts the proposal that `sink` waits for in `internalProposals`. */
  timed(sink: ProposalSink): ProposalSink {
    return new WatchedSink(this.#internal, sink, undefined);
  }

  leaderChanged(leader: NodeId, term: Term): void {
    this.leaderChanges += 1;
    if (!this.#leaders.hasSubscribers) return;
    this.#leaders.publish({ node: this.id, leader, term } satisfies LeaderEvent);
  }

  answered(event: ProposeEvent): void {
    this.proposals += 1;
    this.proposalSeconds += event.durationMs / 1000;
    if (event.error !== null) this.proposalsFailed += 1;
    if (this.#proposals.hasSubscribers) this.#proposals.publish(event);
  }
}

type Recorder = Pick<Meter, 'id' | 'now' | 'answered'>;

class WatchedSink implements ProposalSink {
  readonly #meter: Recorder;
  readonly #sink: ProposalSink;
  readonly #trace: TraceContext | undefined;
  readonly #from: number;

  constructor(meter: Recorder, sink: ProposalSink, trace: TraceContext | undefined) {
    this.#meter = meter;
    this.#sink = sink;
    this.#trace = trace;
    this.#from = meter.now();
  }

  applied(result: unknown, index: LogIndex, term: Term): void {
    this.#answered(index, null);
    this.#sink.applied(result, index, term);
  }

  failed(error: KontikiError): void {
    this.#answered(0, error);
    this.#sink.failed(error);
  }

  #answered(index: LogIndex, error: KontikiError | null): void {
    const durationMs = this.#meter.now() - this.#from;
    this.#meter.answered({ node: this.#meter.id, durationMs, index, error, trace: this.#trace });
  }
}
