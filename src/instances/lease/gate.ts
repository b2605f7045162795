// Holds up the application's calls while the lease does not let the instance acknowledge (docs/adr/0036, rule 3). Each
// call passes twice: before it is sent, so that it can fail as `not-applied`, and with its result, because the process
// may have been paused in between.

import type { Clock, Timer } from '../../base/clock.ts';
import { KontikiError, type Outcome, stoppedError } from '../../base/errors.ts';
import { LIMITS, type ProposalSink } from '../../replica/driver/driver-types.ts';
import { refusalError } from '../../replica/driver/errors.ts';
import { type Caller, callerOf, type PendingCall, perform } from '../guests/requests.ts';
import { leaseError } from './texts.ts';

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

interface Held {
  readonly sink: ProposalSink;
  readonly outcome: Outcome;
  readonly timer: Timer;
  proceed(): void;
}

/** A standby may stay one for days, so its calls do not wait for their timeout. The delay slows down retry loops. */
const STANDBY_MS = 200;

export class LeaseGate {
  readonly #host: GateHost;
  /** In the order of arrival. */
  readonly #held = new Set<Held>();

  constructor(host: GateHost) {
    this.#host = host;
  }

  /** Returns a caller whose calls pass this gate on their way to `target` and back. */
  before(target: () => Caller): Caller {
    return callerOf(call => this.#take(call, target));
  }

  /** Called when the gate may have opened. */
  advance(): void {
    for (const held of this.#held) {
      if (!this.#host.isOpen()) return;
      this.#remove(held);
      held.proceed();
    }
  }

  /** Called when the replica has stopped. The next cluster's lease says nothing about its results. */
  failAll(): void {
    for (const held of [...this.#held]) this.#fail(held, stoppedError(held.outcome));
  }

  #take(call: PendingCall, target: () => Caller): void {
    const host = this.#host;
    const { sink, request, timeoutMs = host.requestTimeoutMs } = call;
    const until = host.clock.now() + timeoutMs;
    const outcome = request.do === 'read' ? 'not-applied' : 'unknown';
    const gated: ProposalSink = {
      applied: (result, index, term) => {
        if (this.#isFree) sink.applied(result, index, term);
        else this.#hold(sink, outcome, until, () => sink.applied(result, index, term));
      },
      failed: error => sink.failed(this.#explained(error)),
    };
    const send = (ms: number) => perform(target(), { ...call, sink: gated, timeoutMs: ms });
    if (this.#isFree) send(host.isStandby() ? Math.min(timeoutMs, STANDBY_MS) : timeoutMs);
    else if (this.#held.size >= LIMITS.pendingMax) sink.failed(refusalError('overloaded'));
    else this.#hold(sink, 'not-applied', until, () => send(Math.max(1, until - host.clock.now())));
  }

  get #isFree(): boolean {
    return this.#held.size === 0 && this.#host.isOpen();
  }

  #hold(sink: ProposalSink, outcome: Outcome, until: number, proceed: () => void): void {
    const { clock, problem } = this.#host;
    const timer = clock.after(Math.max(0, until - clock.now()), () =>
      this.#fail(held, leaseError(outcome, problem() ?? 'its cluster has no leader')),
    );
    const held: Held = { sink, outcome, timer, proceed };
    this.#held.add(held);
  }

  #explained(error: KontikiError): KontikiError {
    const obstacle = error.code === 'TIMEOUT' ? this.#host.obstacle() : null;
    if (obstacle !== null) return new KontikiError('TIMEOUT', error.outcome, `${obstacle}.`);
    const isUnsent = error.code === 'NO_LEADER' && error.outcome === 'not-applied';
    const problem = isUnsent ? this.#host.problem() : null;
    return problem === null ? error : leaseError('not-applied', problem);
  }

  #fail(held: Held, error: KontikiError): void {
    if (this.#remove(held)) held.sink.failed(error);
  }

  #remove(held: Held): boolean {
    held.timer.cancel();
    return this.#held.delete(held);
  }
}
