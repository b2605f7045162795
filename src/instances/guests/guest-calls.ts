// The calls of an instance whose replica has no state, or of a client.
//
//   unsent --a leader serves it as a guest--> sent --answer--> answered --the tables have caught up--> done
//      '--the replica has the state, and no earlier call is in progress--> the replica's driver
//
// A call is sent once, so only an unsent one fails as `not-applied` here.

import type { Clock, Timer } from '../../base/clock.ts';
import { KontikiError, type Outcome, stoppedError } from '../../base/errors.ts';
import { supports } from '../../members/features.ts';
import { type LogIndex, NO_NODE, type NodeId } from '../../raft/types.ts';
import type { Driver } from '../../replica/driver/driver.ts';
import { LIMITS } from '../../replica/driver/driver-types.ts';
import { refusalError } from '../../replica/driver/errors.ts';
import type { Guest } from './guest.ts';
import { type Answer, type Applied, GUEST_MESSAGE_BYTES_MAX, type GuestLinks } from './messages.ts';
import { type Caller, callerOf, type PendingCall, perform } from './requests.ts';

export interface CallsParts {
  readonly clock: Clock;
  readonly links: GuestLinks;
  readonly guest: Pick<Guest, 'leader' | 'index' | 'page'>;
  readonly driver: Caller & Pick<Driver, 'whenApplied'>;
  readonly birth: number;
  readonly requestTimeoutMs: number;
  readonly entryBytesMax: number;
  hasState(): boolean;
  /** A caller is about to get the result of this entry, before the replica has the state. */
  exposed(index: LogIndex): void;
}

interface Pending extends PendingCall {
  readonly id: string;
  readonly until: number;
  timer: Timer;
  to: NodeId;
}

/** A leader that has transferred leadership still answers. If it is silent this long after the change, it is gone. */
const LAST_ANSWER_MS = 300;
const TIMER_MS_MAX = 2 ** 31 - 1;
const RETRY_ADVICE = 'Check `outcome` before retrying, or use a session, which retries safely.';

export class GuestCalls {
  readonly #parts: CallsParts;
  readonly #queue = callerOf(pendingCall => this.take(pendingCall));
  readonly #all = new Map<string, Pending>();
  readonly #unsent = new Set<Pending>();
  readonly #sent = new Set<Pending>();
  readonly #answered = new Map<Pending, Applied>();
  #count = 0;
  #bytes = 0;
  #hasStopped = false;

  constructor(parts: CallsParts) {
    this.#parts = parts;
  }

  /** The target for the next call, chosen so that the call is ordered after all earlier ones. */
  get caller(): Caller {
    const isDirect = this.#parts.hasState() && this.#unsent.size + this.#sent.size === 0;
    return isDirect || this.#hasStopped ? this.#parts.driver : this.#queue;
  }

  get pending(): { readonly proposals: number; readonly reads: number } {
    const reads = [...this.#all.values()].filter(({ request }) => request.do === 'read').length;
    return { proposals: this.#all.size - reads, reads };
  }

  /** Called whenever the leader, its link, the tables or the state may have changed. */
  advance(): void {
    for (const [call, answer] of this.#answered) this.#deliver(call, answer);
    this.#dispatch();
  }

  answer(answer: Answer, data: Uint8Array): void {
    const call = this.#all.get(answer.id);
    if (call === undefined || !this.#sent.delete(call)) return;
    if (answer.kind === 'applied') this.#deliver(call, { result: data, ...answer });
    else this.#fail(call, () => new KontikiError(answer.code, answer.outcome, answer.text));
    this.#dispatch();
  }

  linkLost(peer: NodeId): void {
    for (const call of [...this.#sent]) if (call.to === peer) this.#giveUp(call);
  }

  leaderChanged(leader: NodeId): void {
    const { clock } = this.#parts;
    for (const call of this.#sent) {
      if (call.to === leader || call.until < clock.now() + LAST_ANSWER_MS) continue;
      call.timer.cancel();
      call.timer = clock.after(LAST_ANSWER_MS, () => this.#giveUp(call));
    }
  }

  /** Called when a client has moved to another cluster. Unsent calls go there, unless `isBound` to the old one. */
  clusterChanged(isBound: (call: PendingCall) => boolean): void {
    for (const call of [...this.#all.values()])
      if (call.to !== NO_NODE || isBound(call)) this.#giveUp(call);
  }

  stop(): void {
    this.#hasStopped = true;
    for (const call of this.#all.values()) this.#fail(call, stoppedError);
  }

  /** Queues a call. Not valid after stop(). */
  take(pendingCall: PendingCall): void {
    const { clock, birth, requestTimeoutMs, entryBytesMax } = this.#parts;
    const { data, sink, timeoutMs = requestTimeoutMs } = pendingCall;
    if (data.length > entryBytesMax) return sink.failed(refusalError('tooLarge'));
    if (this.#all.size >= LIMITS.pendingMax || this.#bytes + data.length > GUEST_MESSAGE_BYTES_MAX)
      return sink.failed(refusalError('overloaded'));
    const timer = clock.after(Math.min(timeoutMs, TIMER_MS_MAX), () => this.#expire(call));
    // The id includes the replica id (`birth`), because an answer to an earlier incarnation may still be in flight.
    const id = `${birth}/${++this.#count}`;
    const call: Pending = {
      ...pendingCall,
      id,
      until: clock.now() + timeoutMs,
      timer,
      to: NO_NODE,
    };
    this.#bytes += data.length;
    this.#all.set(id, call);
    this.#unsent.add(call);
    this.#dispatch();
  }

  #dispatch(): void {
    const {
      guest: { leader },
      links,
      hasState,
    } = this.#parts;
    if (hasState() && this.#sent.size === 0)
      for (const call of this.#unsent) this.#handToReplica(call);
    else if (leader !== NO_NODE && links.isUp(leader))
      for (const call of this.#unsent) this.#send(call, leader);
  }

  #handToReplica(call: Pending): void {
    this.#forget(call);
    perform(this.#parts.driver, { ...call, timeoutMs: this.#leftMs(call) });
  }

  #send(call: Pending, leader: NodeId): void {
    const { id, request, data } = call;
    call.to = leader;
    this.#unsent.delete(call);
    this.#sent.add(call);
    this.#parts.links.post(
      [leader],
      { kind: 'call', id, request, timeoutMs: this.#leftMs(call) },
      data,
      supports(this.#parts.guest.page?.formats ?? 0, 'binaryCommands'),
    );
  }

  #leftMs({ until }: Pending): number {
    return Math.max(1, until - this.#parts.clock.now());
  }

  /**
   * Completes a call once its effects are visible locally. A snapshot rolls the tables back, so once the replica has
   * the state, the call waits for the replica to reach the answer's index.
   */
  #deliver(call: Pending, answer: Applied): void {
    const { guest, driver, hasState } = this.#parts;
    const { result, index, term, sharedIndex } = answer;
    const ready = () => void (this.#forget(call) && call.sink.applied(result, index, term));
    if (hasState()) {
      this.#answered.delete(call);
      driver.whenApplied(Math.max(index, sharedIndex), { ready, failed() {} });
    } else if (guest.index >= sharedIndex) {
      this.#parts.exposed(index);
      ready();
    } else this.#answered.set(call, answer);
  }

  #expire(call: Pending): void {
    const late = (outcome: Outcome) =>
      new KontikiError('TIMEOUT', outcome, `the leader did not answer in time. ${RETRY_ADVICE}`);
    this.#fail(call, call.to === NO_NODE ? () => refusalError('noLeader') : late);
    this.#dispatch();
  }

  /** Fails a call whose leader is gone. A read changes nothing, so it is retried with the next leader. */
  #giveUp(call: Pending): void {
    const text = `the leader that was handling the call has stopped or is unreachable. ${RETRY_ADVICE}`;
    if (call.request.do !== 'read')
      this.#fail(call, outcome => new KontikiError('LEADER_CHANGED', outcome, text));
    else if (this.#forget(call)) this.take({ ...call, timeoutMs: this.#leftMs(call) });
    this.#dispatch();
  }

  #fail(call: Pending, error: (outcome: Outcome) => KontikiError): void {
    const isHarmless = call.to === NO_NODE || call.request.do === 'read';
    if (this.#forget(call)) call.sink.failed(error(isHarmless ? 'not-applied' : 'unknown'));
  }

  /** Returns false if the call had already ended. */
  #forget(call: Pending): boolean {
    if (!this.#all.delete(call.id)) return false;
    for (const stage of [this.#unsent, this.#sent, this.#answered]) stage.delete(call);
    this.#bytes -= call.data.length;
    call.timer.cancel();
    return true;
  }
}
