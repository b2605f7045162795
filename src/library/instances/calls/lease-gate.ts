// Holds up the application's calls while the lease does not let the instance acknowledge (docs/adr/0036, rule `freshness`). Each
// call passes twice: before it is sent, so that it can fail as `not-applied`, and with its result, because the process
// may have been paused in between.

import type { Clock } from '../../../core/base/clock.ts';
import { KontikiError, type Outcome, stoppedError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { leaseError } from '../lease/texts.ts';
import { PendingCalls } from './pending-calls.ts';
import { type Caller, callerOf, type PendingCall, perform } from './requests.ts';

export interface GateHost {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  /** Also true while the instance is in no cluster that uses the lease. */
  isOpen(): boolean;
  /** Why the lease keeps the instance from working; null if it does not. */
  problem(): string | null;
  /** Why the leader commits no writes; null if it does. */
  obstacle(): string | null;
  /** Whether the instance is a standby whose calls fail. */
  isStandby(): boolean;
}

type Proceed = (leftMs: number) => void;

/** A standby may stay one for days, so its calls do not wait for their timeout. The delay slows down retry loops. */
const STANDBY_MS = 200;

export class LeaseGate {
  readonly #host: GateHost;
  readonly #held: PendingCalls<Proceed>;

  constructor(host: GateHost) {
    this.#host = host;
    const error = (outcome: Outcome) =>
      leaseError(outcome, host.problem() ?? 'its cluster has no leader');
    this.#held = new PendingCalls({ ...host, expired: call => this.#held.fail(call, error) });
  }

  /** Returns a caller whose calls pass this gate on their way to `target` and back. */
  before(target: () => Caller): Caller {
    return callerOf(call => this.#take(call, target));
  }

  /** Called when the gate may have opened. */
  advance(): void {
    for (const held of this.#held) {
      if (!this.#host.isOpen()) return;
      this.#held.end(held);
      held.route(this.#held.leftMs(held));
    }
  }

  /** Called when the replica has stopped. The next cluster's lease says nothing about its results. */
  failAll(): void {
    for (const held of [...this.#held]) this.#held.fail(held, stoppedError);
  }

  #take(call: PendingCall, target: () => Caller): void {
    const host = this.#host;
    const { sink, timeoutMs = host.requestTimeoutMs } = call;
    const until = host.clock.now() + timeoutMs;
    const gated: ProposalSink = {
      applied: (result, index, term) => {
        if (this.#isFree) sink.applied(result, index, term);
        else this.#holdResult(call, until, () => sink.applied(result, index, term));
      },
      failed: error => sink.failed(this.#explained(error)),
    };
    const send = (ms: number) => perform(target(), { ...call, sink: gated, timeoutMs: ms });
    if (this.#isFree) send(host.isStandby() ? Math.min(timeoutMs, STANDBY_MS) : timeoutMs);
    else this.#held.admit(call, send);
  }

  get #isFree(): boolean {
    return this.#held.size === 0 && this.#host.isOpen();
  }

  #holdResult(call: PendingCall, until: number, deliver: Proceed): void {
    const timeoutMs = Math.max(0, until - this.#host.clock.now());
    this.#held.add({ ...call, timeoutMs }, deliver).isSent = true;
  }

  #explained(error: KontikiError): KontikiError {
    const obstacle = error.code === 'TIMEOUT' ? this.#host.obstacle() : null;
    if (obstacle !== null) return new KontikiError('TIMEOUT', error.outcome, `${obstacle}.`);
    const isUnsent = error.code === 'NO_LEADER' && error.outcome === 'not-applied';
    const problem = isUnsent ? this.#host.problem() : null;
    return problem === null ? error : leaseError('not-applied', problem);
  }
}
