// The retry policy for one call: whether to try again, with which timeout, and the combined outcome of all attempts.
//
// A read is retried after any transient failure. A write is retried if it certainly had no effect, if its session
// deduplicates it, or if the caller accepts that it may take effect twice.

import { etcdErrors } from '../../api/errors.ts';
import { type ClientError, outcomeOf } from '../client-error.ts';
import { type Failure, isTransient } from './failure.ts';

/** The most failed attempts of one call. "No leader" errors do not count. */
const FAILURES_MAX = 100;
/**
 * A write that can't be retried safely waits for a leader as long as a server would, then fails with the server's
 * error.
 */
const LEADER_WAIT_MS = 7000;
const PAUSE_MS_MIN = 25;
const PAUSE_MS_MAX = 500;
/**
 * Bounds the first attempt of a retryable write, to leave time for another server. If no server answers, all are
 * probably slow, so the timeout doubles each round. Otherwise they would only receive the same writes again.
 */
const ATTEMPT_MS_MIN = 1000;
const ATTEMPT_MS_MAX = 2500;

export interface RetryPolicy {
  readonly writes: boolean;
  readonly isInSession: boolean;
  readonly mayApplyTwice: boolean;
  readonly deadlineMs: number;
  /** The number of endpoints. */
  readonly servers: number;
}

export class Attempts {
  readonly #policy: RetryPolicy;
  readonly #startAt = performance.now();
  #made = 0;
  #failures = 0;
  #timeouts = 0;
  /** The number of consecutive refusals by learners. */
  #learners = 0;
  /** Whether any attempt may have taken effect. */
  #mayBeApplied = false;
  /** The last failure other than a timeout. */
  #reason: Failure | null = null;

  constructor(policy: RetryPolicy) {
    this.#policy = policy;
  }

  get leftMs(): number {
    return this.#startAt + this.#policy.deadlineMs - performance.now();
  }

  /** The timeout of the next attempt. */
  get nextMs(): number {
    const { leftMs } = this;
    if (!this.#retriesUnknownOutcome) return leftMs;
    const round = Math.floor(this.#made / this.#policy.servers);
    const halfMs = Math.min(ATTEMPT_MS_MAX, Math.max(ATTEMPT_MS_MIN, leftMs / 2));
    return Math.min(
      leftMs,
      round === 0 ? halfMs : ATTEMPT_MS_MAX * 2 ** Math.min(round, this.#timeoutRounds),
    );
  }

  /** The backoff before the next attempt. It applies after each round over all endpoints, and doubles each time. */
  get pauseMs(): number {
    const rounds = this.#made / this.#policy.servers;
    if (!Number.isInteger(rounds)) return 0;
    return Math.min(PAUSE_MS_MIN * 2 ** (rounds - 1), PAUSE_MS_MAX, this.leftMs);
  }

  /** Records a failure, and returns whether the call may be retried. */
  failed(failure: Failure): boolean {
    const mayBeApplied = this.#mayHaveEffect(failure);
    this.#mayBeApplied ||= mayBeApplied;
    this.#made++;
    if (failure.isTimeout) this.#timeouts++;
    else this.#reason = failure;
    this.#learners = failure.isLearnerRefusal ? this.#learners + 1 : 0;
    if (failure.message === etcdErrors.noLeader.text) return this.#waitsForLeader;
    // The operator has to bring a member back first; repeating would turn the refusal into a timeout.
    if (failure.message === etcdErrors.unhealthy.text) return false;
    if (++this.#failures >= FAILURES_MAX) return false;
    if (failure.isLearnerRefusal) return this.#learners < this.#policy.servers;
    if (failure.isTimeout) return this.#retriesUnknownOutcome;
    return isTransient(failure) && (!mayBeApplied || this.#retriesUnknownOutcome);
  }

  /** The error for the caller after the last failure. Its outcome covers all attempts. */
  errorOf(last: Failure, endpoint: string, signal?: AbortSignal): ClientError {
    const { writes } = this.#policy;
    const named = last.isTimeout ? (this.#reason ?? last).asTimeout() : last;
    const error = signal?.aborted
      ? last.aborted(writes, endpoint, signal)
      : named.toError(writes, endpoint);
    if (!writes || error.outcome === 'applied') return error;
    return error.withOutcome(this.#mayBeApplied ? 'unknown' : 'not-applied');
  }

  get #waitsForLeader(): boolean {
    if (!this.#policy.writes || this.#retriesUnknownOutcome) return true;
    return performance.now() - this.#startAt < LEADER_WAIT_MS;
  }

  get #timeoutRounds(): number {
    return Math.ceil(this.#timeouts / this.#policy.servers);
  }

  get #retriesUnknownOutcome(): boolean {
    const { writes, isInSession, mayApplyTwice } = this.#policy;
    return writes && (isInSession || mayApplyTwice);
  }

  #mayHaveEffect(failure: Failure): boolean {
    // Only Kontiki has sessions, and it checks its quota before it applies a write.
    if (this.#policy.isInSession && failure.message === etcdErrors.noSpace.text) return false;
    return this.#policy.writes && outcomeOf(failure) === 'unknown';
  }
}
