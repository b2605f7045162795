// The client side of a session (dissertation §6.3). It numbers its commands and retries them until they are answered,
// which is safe because each sequence number is applied once.
//
// Every command has its own timeout, counted from its submission. An expired session is replaced by a new one, in which
// the commands that certainly were not applied are retried.

import { checkNames, checkPositive } from '../../../core/base/check-options.ts';
import type { Clock, Timer } from '../../../core/base/clock.ts';
import { KontikiError, TRANSIENT_CODES } from '../../../core/base/errors.ts';
import { ownError } from '../../../core/base/own-error.ts';
import { SessionNumbers } from '../../../core/base/session-numbers.ts';
import { SESSION_WINDOW } from '../../../core/engine/driver/apply/sessions.ts';
import { IGNORING_SINK, type ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import type { SessionId } from '../../../core/engine/raft/types.ts';
import { type TraceContext, tracedData } from '../formats/envelope.ts';
import type { OfType, ResultFor } from '../interfaces/state-machine.ts';
import { PendingBytes, pendingLimitError } from './pending-bytes.ts';
import { SessionCall } from './session-call.ts';

export interface SessionOptions {
  /** A command that has no answer after this long rejects. Default 30,000. */
  readonly timeoutMs?: number;
}

export interface SessionCallOptions {
  /** See ProposeOptions. */
  readonly trace?: TraceContext;
}

/** The destination of a session's commands: one node's driver, or a wrapper that picks among several nodes. */
export interface SessionTarget {
  openSession(sink: ProposalSink): void;
  proposeInSession(
    session: SessionId,
    sequence: number,
    data: Uint8Array,
    sink: ProposalSink,
  ): void;
  closeSession(session: SessionId, sink: ProposalSink): void;
  /** The error that keeps every command from being answered, if one is known. */
  readonly problem?: KontikiError | null;
  /** @internal Calls `retry` after `ms`, or as soon as a leader is reached. */
  retryWithin?(ms: number, retry: () => void): void;
}

const SESSION_CALL_OPTIONS = ['trace'];
const TIMEOUT_MS = 30_000;
const RETRY_MS = 50;
const WAITING_MAX = 10_000;

export class SessionClient<Command, Result> {
  readonly #target: SessionTarget;
  readonly #clock: Clock;
  readonly #encode: (command: Command) => Uint8Array;
  readonly #timeoutMs: number;
  /** Shared by all sessions of the node. */
  readonly #pending: PendingBytes;
  /** Null before the first command, and after the session has expired. */
  #numbers: SessionNumbers | null = null;
  #isOpening = false;
  /** Commands without an answer, in the order of their deadlines. */
  readonly #calls = new Set<SessionCall<Result>>();
  /** The commands in `#calls` that have no sequence number yet. */
  #waiting: SessionCall<Result>[] = [];
  #timer: Timer | null = null;
  #isClosed = false;

  constructor(
    target: SessionTarget,
    clock: Clock,
    encode: (command: Command) => Uint8Array,
    options: SessionOptions = {},
    pending = new PendingBytes(),
  ) {
    this.#pending = pending;
    this.#target = target;
    this.#clock = clock;
    this.#encode = encode;
    this.#timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
    checkPositive('timeoutMs', this.#timeoutMs);
  }

  /**
   * Proposes a command, which is applied exactly once if this resolves, and at most once if it rejects. Up to 8
   * commands are in flight at a time, and they may take effect out of order. Rejects with a KontikiError whose
   * `outcome` covers all attempts together.
   */
  propose<Type extends string = string>(
    command: OfType<Command, Type>,
    options: SessionCallOptions = {},
  ): Promise<ResultFor<Command, Result, Type>> {
    return this.#propose(command, options) as Promise<ResultFor<Command, Result, Type>>;
  }

  #propose(command: Command, options: SessionCallOptions): Promise<Result> {
    return new Promise((resolve, reject) => {
      checkNames(options, SESSION_CALL_OPTIONS);
      if (this.#isClosed) throw closedError();
      if (this.#waiting.length >= WAITING_MAX) throw waitingError();
      const data = tracedData(this.#encode(command), options.trace);
      if (!this.#pending.hasRoomInSessions(data.length)) throw pendingLimitError();
      this.#pending.inSessions += data.length;
      const deadline = this.#clock.now() + this.#timeoutMs;
      const call = new SessionCall(data, deadline, { resolve, reject });
      this.#calls.add(call);
      this.#waiting.push(call);
      this.#scheduleTimeout();
      this.#sendWaiting();
    });
  }

  /** Closes the session in the cluster. Does not wait for commands in flight. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const call of this.#waiting.splice(0)) this.#reject(call, closedError());
    const numbers = this.#numbers;
    if (numbers === null) return;
    await new Promise<void>((resolve, reject) => {
      this.#target.closeSession(numbers.id, { applied: () => resolve(), failed: reject });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // A session that can't be closed is evicted eventually.
    await this.close().catch(() => {});
  }

  /** Sends waiting commands while the session has room for more. */
  #sendWaiting(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      if (this.#numbers === null) return this.#open();
      const sequence = this.#numbers.take();
      if (sequence === null) return;
      this.#waiting.shift();
      this.#attempt(next, this.#numbers, sequence);
    }
  }

  #attempt(call: SessionCall<Result>, numbers: SessionNumbers, sequence: number): void {
    call.isInFlight = true;
    this.#target.proposeInSession(numbers.id, sequence, call.data, {
      applied: result => {
        numbers.release(sequence);
        if (this.#end(call)) call.resolve(result as Result);
        this.#sendWaiting();
      },
      failed: error => {
        call.attemptFailed(error);
        this.#failed(call, error, { numbers, sequence });
      },
    });
  }

  #failed(
    call: SessionCall<Result>,
    error: KontikiError,
    { numbers, sequence }: { numbers: SessionNumbers; sequence: number },
  ): void {
    if (TRANSIENT_CODES.has(error.code) && this.#calls.has(call)) {
      this.#retrySoon(() => {
        if (this.#calls.has(call)) this.#attempt(call, numbers, sequence);
        else this.#release(numbers, sequence);
      });
      return;
    }
    this.#release(numbers, sequence);
    if (error.code !== 'SESSION_EXPIRED') return this.#reject(call, call.withOverallOutcome(error));
    if (this.#numbers === numbers) this.#numbers = null;
    if (call.mayBeApplied || this.#isClosed)
      return this.#reject(call, call.withOverallOutcome(error));
    if (this.#calls.has(call)) this.#waiting.unshift(call);
    this.#sendWaiting();
  }

  #retrySoon(retry: () => void): void {
    if (this.#target.retryWithin === undefined) this.#clock.after(RETRY_MS, retry);
    else this.#target.retryWithin(RETRY_MS, retry);
  }

  #release(numbers: SessionNumbers, sequence: number): void {
    numbers.release(sequence);
    this.#sendWaiting();
  }

  /** Opens the session. If the response is lost, an unused session remains, which the cluster evicts eventually. */
  #open(): void {
    if (this.#isOpening) return;
    this.#isOpening = true;
    this.#target.openSession({
      applied: id => {
        this.#isOpening = false;
        if (this.#isClosed) return this.#target.closeSession(id as SessionId, IGNORING_SINK);
        this.#numbers = new SessionNumbers(id as SessionId, SESSION_WINDOW);
        this.#sendWaiting();
      },
      failed: error => this.#openFailed(error),
    });
  }

  /** Handles a failure to open the session. The waiting commands were never proposed, so they are 'not-applied'. */
  #openFailed(error: KontikiError): void {
    const definite = error.withOutcome('not-applied');
    if (!TRANSIENT_CODES.has(error.code)) {
      this.#isOpening = false;
      for (const call of this.#waiting.splice(0)) this.#reject(call, definite);
      return;
    }
    for (const call of this.#waiting) call.attemptFailed(definite);
    this.#retrySoon(() => {
      this.#isOpening = false;
      this.#sendWaiting();
    });
  }

  // -------------------------------------------------------------------------- timeouts

  #scheduleTimeout(): void {
    if (this.#timer !== null) return;
    const [first] = this.#calls;
    if (first === undefined) return;
    const leftMs = Math.max(0, first.deadline - this.#clock.now());
    this.#timer = this.#clock.after(leftMs, () => {
      this.#timer = null;
      this.#expire();
      this.#scheduleTimeout();
    });
  }

  #expire(): void {
    const now = this.#clock.now();
    for (const call of this.#calls) {
      if (call.deadline > now) break;
      const { problem = null } = this.#target;
      const error =
        problem === null ? call.timeoutError(this.#timeoutMs) : call.withOverallOutcome(problem);
      this.#reject(call, error);
    }
    this.#waiting = this.#waiting.filter(call => this.#calls.has(call));
  }

  #reject(call: SessionCall<Result>, error: KontikiError): void {
    if (this.#end(call)) call.reject(ownError(error));
  }

  /** Ends the wait for a command; false when it had ended before. */
  #end(call: SessionCall<Result>): boolean {
    if (!this.#calls.delete(call)) return false;
    this.#pending.inSessions -= call.data.length;
    // A timer that nobody needs would keep the process alive.
    if (this.#calls.size === 0) {
      this.#timer?.cancel();
      this.#timer = null;
    }
    return true;
  }
}

function closedError(): KontikiError {
  return new KontikiError('STOPPED', 'not-applied', 'the session is closed. Open a new one.');
}

function waitingError(): KontikiError {
  const text = `more than ${WAITING_MAX} commands are queued in this session. Wait for some to complete first.`;
  return new KontikiError('OVERLOADED', 'not-applied', text);
}
