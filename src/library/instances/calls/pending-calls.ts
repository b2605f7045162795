// The table of calls that wait on their way to the leader: in the lease's gate, on a guest or client, or on a standby.
// It decides admission, deadlines and outcomes, so that these are the same on each route.

import type { Clock, Timer } from '../../../core/base/clock.ts';
import type { KontikiError, Outcome } from '../../../core/base/errors.ts';
import { LIMITS } from '../../../core/engine/driver/driver-types.ts';
import { refusalError } from '../../../core/engine/driver/errors.ts';
import { OverloadRejections } from '../../../core/engine/driver/overload-rejections.ts';
import type { PendingCall } from './requests.ts';

export interface TableParts<Route> {
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  /** Without it, the leader refuses a command that is too large. */
  readonly entryBytesMax?: number;
  readonly pendingBytesMax?: number;
  /** Called at the deadline of a call. It must end the call. */
  expired(call: Pending<Route>): void;
}

export interface Pending<Route> extends PendingCall {
  /** Grows in the order of arrival. */
  readonly id: number;
  readonly until: number;
  /** True once the call may have reached a leader. */
  isSent: boolean;
  /** The route's own state for this call. */
  route: Route;
}

export type ErrorFor = (outcome: Outcome) => KontikiError;

/** The longest delay of a timer. Unlike Infinity, it can be sent as JSON. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

export class PendingCalls<Route> {
  readonly #parts: TableParts<Route>;
  readonly #calls = new Map<number, Pending<Route> & { timer: Timer; firesAt: number }>();
  readonly #refusals: OverloadRejections;
  #lastId = 0;
  #bytes = 0;

  constructor(parts: TableParts<Route>) {
    this.#parts = parts;
    this.#refusals = new OverloadRejections(parts.clock);
  }

  get size(): number {
    return this.#calls.size;
  }

  /** In the order of arrival. */
  [Symbol.iterator](): Iterator<Pending<Route>> {
    return this.#calls.values();
  }

  get(id: number): Pending<Route> | undefined {
    return this.#calls.get(id);
  }

  /** Adds a new call. Returns null if the call exceeds a limit, and fails it. */
  admit(call: PendingCall, route: Route): Pending<Route> | null {
    const { pendingBytesMax = LIMITS.pendingBytesMax, entryBytesMax = pendingBytesMax } =
      this.#parts;
    const { data, sink } = call;
    if (data.length > entryBytesMax) sink.failed(refusalError('tooLarge'));
    else if (this.size >= LIMITS.pendingMax || this.#bytes + data.length > pendingBytesMax)
      this.#refusals.add(sink, () => refusalError('overloaded'));
    else return this.add(call, route);
    return null;
  }

  /** Adds a call that was admitted earlier, and can no longer be refused. */
  add({ request, data, sink, timeoutMs }: PendingCall, route: Route): Pending<Route> {
    const { clock, requestTimeoutMs, expired } = this.#parts;
    const ms = Math.min(timeoutMs ?? requestTimeoutMs, TIMEOUT_MS_MAX);
    const until = clock.now() + ms;
    const id = ++this.#lastId;
    const timer: Timer = clock.after(ms, () => expired(call));
    const call = { request, data, sink, id, until, isSent: false, route, timer, firesAt: until };
    this.#calls.set(id, call);
    this.#bytes += data.length;
    return call;
  }

  /** The timeout with which to pass the call on. */
  leftMs({ until }: Pending<Route>): number {
    return Math.max(1, until - this.#parts.clock.now());
  }

  /** Brings the deadline of a call forward. `giveUp` must end the call. */
  giveUpWithin({ id }: Pending<Route>, ms: number, giveUp: () => void): void {
    const { clock } = this.#parts;
    const call = this.#calls.get(id);
    if (call === undefined || call.firesAt <= clock.now() + ms) return;
    call.timer.cancel();
    call.firesAt = clock.now() + ms;
    call.timer = clock.after(ms, giveUp);
  }

  fail(call: Pending<Route>, errorFor: ErrorFor): void {
    const isHarmless = !call.isSent || call.request.do === 'read';
    if (this.end(call)) call.sink.failed(errorFor(isHarmless ? 'not-applied' : 'unknown'));
  }

  /** Removes a call without calling its sink. Returns false if the call had already ended. */
  end({ id }: Pending<Route>): boolean {
    const call = this.#calls.get(id);
    if (call === undefined) return false;
    call.timer.cancel();
    this.#bytes -= call.data.length;
    return this.#calls.delete(id);
  }
}
