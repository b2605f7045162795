// Routes the calls of a member to its own driver or to another member. The router records what the local state answers,
// holds calls while that state is replaced, and forwards commands whose results must come from another member's state.

import { stoppedError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { IGNORING_SINK } from '../../../core/engine/driver/driver-types.ts';
import { outOfServiceError } from '../../../core/engine/driver/service.ts';
import type { LogIndex, NodeId } from '../../../core/engine/raft/types.ts';
import { NO_NODE } from '../../../core/engine/raft/types.ts';
import { isInternal } from '../../node/formats/envelope.ts';
import type { Pending } from '../calls/pending-calls.ts';
import { PendingCalls } from '../calls/pending-calls.ts';
import type { Caller, PendingCall } from '../calls/requests.ts';
import { callerOf, perform } from '../calls/requests.ts';
import type { CallsParts } from '../guests/guest-calls.ts';
import { GuestCalls } from '../guests/guest-calls.ts';

/** Where a call goes. A node id names the member to which the call is forwarded. */
export type CallRoute = 'local' | 'hold' | NodeId;

export interface RoutePolicy {
  /** @param isCommand The call is a command for the application's state machine. */
  route(isCommand: boolean): CallRoute;
  answered(index: LogIndex, reply: Uint8Array): void;
  /** The reason why calls are held. */
  readonly holdReason: string;
}

type RouterParts = Pick<
  CallsParts,
  'clock' | 'links' | 'driver' | 'birth' | 'requestTimeoutMs' | 'entryBytesMax'
>;

/** Added to the ids of forwarded calls, so that they differ from the ids that this instance has used as a guest. */
const ID_OFFSET = 2 ** 30;
const APPLY_WAIT_MS = 2000;

export class CallRouter {
  /** The entry point for the application's calls. The router keeps their commands in order. */
  readonly own: RouterParts['driver'];
  /**
   * The entry point for calls from other instances. These calls never wait for forwarded calls, because a forwarded
   * call may come back here, and would then wait for itself.
   */
  readonly served: Caller = callerOf(call => this.#take(call, false));
  readonly forwarded: GuestCalls;
  /** The number of calls that the local driver has yet to answer, and of the commands among them. */
  inFlight = 0;
  commandsInFlight = 0;
  readonly #parts: RouterParts;
  readonly #policy: RoutePolicy;
  /** The calls that are held. The flag of each says whether it is the application's own call. */
  readonly #held: PendingCalls<boolean>;
  readonly #target = { leader: NO_NODE, index: Number.POSITIVE_INFINITY };
  /** The application's commands in flight. They all take the same route, so that they stay in order. */
  readonly #commands = { count: 0, route: 'local' as CallRoute };
  #isStopped = false;
  /** The number of calls in flight that were held earlier, or that are being forwarded for another instance. */
  #awaited = 0;

  constructor(parts: RouterParts, policy: RoutePolicy) {
    this.#parts = parts;
    this.#policy = policy;
    this.own = {
      ...callerOf(call => this.#take(call, true)),
      whenApplied: (...args) => parts.driver.whenApplied(...args),
    };
    const expired = (call: Pending<boolean>) =>
      this.#held.fail(call, () => outOfServiceError(policy.holdReason));
    this.#held = new PendingCalls({ ...parts, expired });
    this.forwarded = new GuestCalls({
      ...parts,
      birth: parts.birth + ID_OFFSET,
      guest: this.#target,
      hasState: () => false,
      isCatchingUp: () => false,
    });
  }

  /** Whether a call is unanswered that is held, was held, or was forwarded for another instance. */
  get hasBacklog(): boolean {
    return this.#held.size + this.#awaited > 0;
  }

  /** Sends the held calls that now have a route. Called whenever a route may have changed. */
  advance(): void {
    for (const call of this.#held) {
      const route = this.#routeOf(call, call.route);
      if (route !== 'hold' && this.#held.end(call))
        this.#send({ ...call, timeoutMs: this.#held.leftMs(call) }, route, call.route, true);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const call of [...this.#held]) this.#held.fail(call, stoppedError);
    this.forwarded.stop();
  }

  #take(call: PendingCall, isOwn: boolean): void {
    if (this.#isStopped || call.sink === IGNORING_SINK) return perform(this.#parts.driver, call);
    const route = this.#routeOf(call, isOwn);
    if (route === 'hold') return void this.#held.admit(call, isOwn);
    if (this.#held.size > 0) this.advance();
    this.#send(call, route, isOwn);
  }

  /**
   * Delays a forwarded result until its entry is applied here, so that a localRead() after the call shows its effect.
   * The wait is bounded, because a member that was removed meanwhile never applies the entry.
   */
  #whenApplied(index: LogIndex, deliver: () => void): void {
    let isDelivered = false;
    const once = () => {
      if (isDelivered) return;
      isDelivered = true;
      timer.cancel();
      deliver();
    };
    const timer = this.#parts.clock.after(APPLY_WAIT_MS, once);
    this.#parts.driver.whenApplied(index, { ready: once, failed: once });
  }

  #routeOf(call: PendingCall, isOwn: boolean): CallRoute {
    if (!isCommand(call)) return this.#policy.route(false);
    const route = this.#policy.route(true);
    return isOwn && this.#commands.count > 0 && route !== this.#commands.route ? 'hold' : route;
  }

  #send(call: PendingCall, route: 'local' | NodeId, isOwn: boolean, wasHeld = false): void {
    const isAwaited = wasHeld || (!isOwn && route !== 'local');
    if (isAwaited) this.#awaited += 1;
    const { driver } = this.#parts;
    const isLocal = route === 'local';
    const isOrdered = isOwn && isCommand(call);
    const end = () => {
      if (isAwaited) this.#awaited -= 1;
      if (isLocal) this.inFlight -= 1;
      if (isLocal && isCommand(call)) this.commandsInFlight -= 1;
      if (isOrdered && --this.#commands.count === 0 && this.#held.size > 0)
        this.#parts.clock.endOfTurn(() => this.advance());
    };
    const sink: ProposalSink = {
      applied: (result, index, term) => {
        end();
        if (isLocal && isCommand(call)) this.#policy.answered(index, result as Uint8Array);
        if (isLocal) return call.sink.applied(result, index, term);
        this.#whenApplied(index, () => call.sink.applied(result, index, term));
      },
      failed(error) {
        end();
        call.sink.failed(error);
      },
    };
    const routed = { request: call.request, data: call.data, timeoutMs: call.timeoutMs, sink };
    if (isOrdered) {
      this.#commands.count += 1;
      this.#commands.route = route;
    }
    if (route === 'local') {
      this.inFlight += 1;
      if (isCommand(call)) this.commandsInFlight += 1;
      perform(driver, routed);
    } else {
      this.#target.leader = route;
      this.forwarded.take(routed);
    }
  }
}

function isCommand({ request, data }: PendingCall): boolean {
  return (request.do === 'propose' || request.do === 'proposeInSession') && !isInternal(data);
}
