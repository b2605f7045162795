// The calls of a standby: it sends each one through the store once, and passes on the leader's answer when its own
// state has caught up with it.

import { type Clock, type Timer, wallOf } from '../../base/clock.ts';
import { KontikiError, messageOf, type Outcome, stoppedError } from '../../base/errors.ts';
import { internalCommandOf } from '../../node/machine/envelope.ts';
import { type LogIndex, NO_NODE, type NodeId } from '../../raft/types.ts';
import { LIMITS } from '../../replica/driver/driver-types.ts';
import { refusalError } from '../../replica/driver/errors.ts';
import { type Caller, callerOf, type PendingCall } from '../guests/requests.ts';
import { type Mailboxes, Poller, takeBatch } from './mailboxes.ts';
import { type AnswersHeader, answersMailbox, CALLS_MAILBOX, type Message } from './messages.ts';

export interface StandbyCallsHost {
  readonly id: NodeId;
  readonly version: number;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly mailboxes: Mailboxes;
  hasApplied(index: LogIndex): boolean;
  /** An answer waits for the journal. */
  wantsJournal(): void;
}

interface Pending extends PendingCall {
  readonly id: number;
  readonly until: number;
  readonly timer: Timer;
  isSent: boolean;
  answer: { readonly needs: LogIndex; deliver(): void } | null;
}

const POLL_MS = { first: 10, later: 25, slow: 200 };
const SLOW_AFTER_MS = 1000;

export class StandbyCalls {
  readonly caller: Caller = callerOf(call => this.#take(call));
  /** The leader that has answered last, and when. */
  leader = { id: NO_NODE, heardAt: Number.NEGATIVE_INFINITY };
  /** When the locks of a predecessor without a journal have expired. */
  locksFrom = 0;
  readonly #host: StandbyCallsHost;
  readonly #pending = new Map<number, Pending>();
  readonly #unsent: Pending[] = [];
  readonly #sending: Poller;
  readonly #taking: Poller;
  #lastId = 0;
  #sentAt = 0;
  #isStopped = false;

  constructor(host: StandbyCallsHost) {
    this.#host = host;
    this.#sending = new Poller(host.clock, () => this.#send());
    this.#taking = new Poller(host.clock, () => this.#takeAnswers());
  }

  /** Called when the state may have advanced. */
  advance(): void {
    for (const call of this.#pending.values()) {
      const { answer } = call;
      if (answer !== null && this.#host.hasApplied(answer.needs) && this.#end(call))
        answer.deliver();
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#sending.stop();
    this.#taking.stop();
    for (const call of [...this.#pending.values()]) this.#fail(call, stoppedError);
  }

  #take(given: PendingCall): void {
    const { clock, requestTimeoutMs } = this.#host;
    const { sink, request, data, timeoutMs = requestTimeoutMs } = given;
    if (this.#isStopped) return sink.failed(stoppedError('not-applied'));
    // Only members take part in the divergence check.
    const command = request.do === 'propose' ? internalCommandOf(data) : null;
    if (command !== null && !('order' in command)) return sink.applied(null, 0, 0);
    if (this.#pending.size >= LIMITS.pendingMax) return sink.failed(refusalError('overloaded'));
    const timer = clock.after(timeoutMs, () =>
      this.#fail(call, outcome =>
        standbyError(outcome, `no leader has answered within ${Math.round(timeoutMs)} ms`),
      ),
    );
    const until = clock.now() + timeoutMs;
    const call: Pending = {
      ...given,
      id: ++this.#lastId,
      until,
      timer,
      isSent: false,
      answer: null,
    };
    this.#pending.set(call.id, call);
    this.#unsent.push(call);
    this.#sending.within(0);
  }

  async #send(): Promise<number | null> {
    const { id: from, version, clock, mailboxes } = this.#host;
    const batch = takeBatch(this.#unsent).filter(({ id }) => this.#pending.has(id));
    const items = batch.map(({ id, request, until }) => ({
      id,
      request,
      timeoutMs: Math.max(1, Math.ceil(until - clock.now())),
    }));
    const header = { from, version, sentAt: Math.floor(wallOf(clock)), items };
    for (const call of batch) call.isSent = true;
    try {
      if (batch.length > 0)
        await mailboxes.send(CALLS_MAILBOX, { header, data: batch.map(({ data }) => data) });
      this.#sentAt = clock.now();
      this.#taking.within(POLL_MS.first);
    } catch (error) {
      // The message may have been stored, so sending it again could apply a command twice.
      for (const call of batch)
        this.#fail(call, outcome => standbyError(outcome, `the store fails: ${messageOf(error)}`));
    }
    return this.#unsent.length > 0 ? 0 : null;
  }

  async #takeAnswers(): Promise<number | null> {
    const { id, clock, mailboxes } = this.#host;
    const messages = await mailboxes.take<AnswersHeader>(answersMailbox(id)).catch(() => []);
    for (const message of messages) this.#answered(message);
    this.advance();
    const open = [...this.#pending.values()];
    if (open.some(({ answer }) => answer !== null)) this.#host.wantsJournal();
    if (open.length === 0) return null;
    return clock.now() - this.#sentAt < SLOW_AFTER_MS ? POLL_MS.later : POLL_MS.slow;
  }

  #answered({ header: { from, lockWaitMs, items }, data }: Message<AnswersHeader>): void {
    const now = this.#host.clock.now();
    this.locksFrom = Math.max(this.locksFrom, lockWaitMs > 0 ? now + lockWaitMs : 0);
    for (const [i, item] of items.entries()) {
      const call = this.#pending.get(item.id);
      if (call === undefined) continue;
      if ('code' in item) {
        this.#fail(call, () => new KontikiError(item.code, item.outcome, item.text));
        continue;
      }
      const { result = data[i]!, index, term, needs } = item;
      this.leader = { id: from, heardAt: now };
      call.answer = { needs, deliver: () => call.sink.applied(result, index, term) };
    }
  }

  #fail(call: Pending, errorFor: (outcome: Outcome) => KontikiError): void {
    const outcome = call.isSent && call.request.do !== 'read' ? 'unknown' : 'not-applied';
    if (this.#end(call)) call.sink.failed(errorFor(outcome));
  }

  #end({ id, timer }: Pending): boolean {
    timer.cancel();
    return this.#pending.delete(id);
  }
}

function standbyError(outcome: Outcome, why: string): KontikiError {
  const text = `this instance is a standby, whose calls go through the checkpoint store, and ${why}.`;
  return new KontikiError(outcome === 'unknown' ? 'TIMEOUT' : 'NO_LEADER', outcome, text);
}
