// The calls of a standby: it sends each one through the store once, and passes on the leader's answer when its own
// state has caught up with it. While the store fails, calls stay unsent.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import { KontikiError, messageOf, type Outcome, stoppedError } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { type LogIndex, NO_DATA, NO_NODE, type NodeId } from '../../../core/engine/raft/types.ts';
import { WIRE_VERSION } from '../../../core/engine/wire/message.ts';
import { internalCommandOf } from '../../node/formats/envelope.ts';
import { wasNotPerformed } from '../../stores/not-performed.ts';
import { type Pending, PendingCalls } from '../calls/pending-calls.ts';
import { type Caller, callerOf, type PendingCall } from '../calls/requests.ts';
import { type Mailboxes, Poller, takeBatch } from './mailboxes.ts';
import { type AnswersHeader, answersMailbox, CALLS_MAILBOX, type Message } from './messages.ts';

export interface StandbyCallsHost {
  readonly id: NodeId;
  readonly version: number;
  readonly holdsUpgrade?: boolean;
  readonly clock: Clock;
  readonly requestTimeoutMs: number;
  readonly mailboxes: Mailboxes;
  hasApplied(index: LogIndex): boolean;
  /** Why the journal can't be read; null if it can. */
  journalProblem(): string | null;
  /** An answer waits for the journal. */
  wantsJournal(): void;
}

/** With the leader's answer, once that has arrived. */
type Call = Pending<{ readonly needs: LogIndex; deliver(): void } | null>;

const POLL_MS = { first: 10, later: 25, slow: 200, heartbeat: 500 };
const SLOW_AFTER_MS = 1000;
const RETRY_MS = 200;
/** A call or its answer counts as lost this long after a later call was answered, whatever its timeout is. */
const LOST_MS = 60_000;
const HEARTBEAT: ProposalSink = { applied() {}, failed() {} };

export class StandbyCalls {
  readonly caller: Caller = callerOf(call => this.#take(call));
  /** The leader that has answered last, and when. */
  leader = { id: NO_NODE, heardAt: Number.NEGATIVE_INFINITY };
  /** When the locks of a predecessor without a journal have expired. */
  locksFrom = 0;
  readonly #host: StandbyCallsHost;
  readonly #pending: PendingCalls<Call['route']>;
  readonly #sending: Poller;
  readonly #taking: Poller;
  /** Why the last message was not sent; null if it was. */
  #problem: string | null = null;
  #sentAt = 0;
  #isStopped = false;

  constructor(host: StandbyCallsHost) {
    this.#host = host;
    this.#pending = new PendingCalls({ ...host, expired: call => this.#expire(call) });
    this.#sending = new Poller(host.clock, () => this.#send());
    this.#taking = new Poller(host.clock, () => this.#takeAnswers());
  }

  /** Called when the state may have advanced. */
  advance(): void {
    for (const call of this.#pending) {
      const answer = call.route;
      if (answer !== null && this.#host.hasApplied(answer.needs) && this.#pending.end(call))
        answer.deliver();
    }
  }

  /** A read that nobody waits for, so its answer is fetched without hurry. */
  sendHeartbeat(): void {
    this.#take({ request: { do: 'read' }, data: NO_DATA, sink: HEARTBEAT });
  }

  poll(): void {
    if (this.#pending.size > 0) this.#taking.now();
  }

  stop(): void {
    this.#isStopped = true;
    this.#sending.stop();
    this.#taking.stop();
    for (const call of [...this.#pending]) this.#pending.fail(call, stoppedError);
  }

  #take(given: PendingCall): void {
    const { sink, request, data } = given;
    if (this.#isStopped) return sink.failed(stoppedError('not-applied'));
    // Only members take part in the divergence check.
    const command = request.do === 'propose' ? internalCommandOf(data) : null;
    if (command !== null && !('order' in command)) return sink.applied(null, 0, 0);
    if (this.#pending.admit(given, null) === null) return;
    this.#sending.within(this.#problem === null ? 0 : RETRY_MS);
  }

  async #send(): Promise<number | null> {
    const unsent = [...this.#pending].filter(({ isSent }) => !isSent);
    if (unsent.length === 0) return null;
    // A failed write can't always be sent again, so an empty message first shows that the store is back.
    if (this.#storeProblem !== null && !(await this.#sendBatch([]))) return RETRY_MS;
    const batch = takeBatch(unsent.filter(({ id }) => this.#pending.get(id) !== undefined));
    const isSent = await this.#sendBatch(batch);
    this.#sentAt = this.#host.clock.now();
    this.#taking.within(batch.every(isHeartbeat) ? POLL_MS.heartbeat : POLL_MS.first);
    return isSent ? 0 : RETRY_MS;
  }

  async #sendBatch(batch: readonly Call[]): Promise<boolean> {
    const { id: from, version, holdsUpgrade, clock, mailboxes } = this.#host;
    const items = batch.map(call => ({
      id: call.id,
      request: call.request,
      timeoutMs: Math.ceil(this.#pending.leftMs(call)),
    }));
    const release = { reads: WIRE_VERSION, ...(holdsUpgrade && { holdsUpgrade }) };
    const header = { from, version, ...release, sentAt: Math.floor(wallOf(clock)), items };
    for (const call of batch) call.isSent = true;
    try {
      await mailboxes.send(CALLS_MAILBOX, { header, data: batch.map(({ data }) => data) });
      this.#problem = null;
    } catch (error) {
      this.#problem = messageOf(error);
      // A write that may have been stored waits for its answer: sending it again could apply it twice.
      for (const call of batch)
        if (wasNotPerformed(error) || call.request.do === 'read') call.isSent = false;
    }
    return this.#problem === null;
  }

  get #storeProblem(): string | null {
    return this.#problem ?? this.#host.journalProblem();
  }

  async #takeAnswers(): Promise<number | null> {
    const { id, clock, mailboxes } = this.#host;
    const messages = await mailboxes.take<AnswersHeader>(answersMailbox(id)).catch(() => []);
    for (const message of messages) this.#answered(message);
    this.advance();
    const open = [...this.#pending].filter(({ isSent }) => isSent);
    if (open.some(({ route: answer }) => answer !== null)) this.#host.wantsJournal();
    if (open.length === 0) return null;
    if (open.every(isHeartbeat)) return POLL_MS.heartbeat;
    return clock.now() - this.#sentAt < SLOW_AFTER_MS ? POLL_MS.later : POLL_MS.slow;
  }

  #answered({ header: { from, lockWaitMs, items }, data }: Message<AnswersHeader>): void {
    const now = this.#host.clock.now();
    this.locksFrom = Math.max(this.locksFrom, lockWaitMs > 0 ? now + lockWaitMs : 0);
    for (const [i, item] of items.entries()) {
      const call = this.#pending.get(item.id);
      if (call === undefined) continue;
      if ('code' in item) {
        this.#pending.fail(call, () => new KontikiError(item.code, item.outcome, item.text));
        continue;
      }
      const { result = data[i]!, index, term, needs } = item;
      this.leader = { id: from, heardAt: now };
      call.route = { needs, deliver: () => call.sink.applied(result, index, term) };
    }
    this.#limitOvertaken(items.at(-1)?.id ?? 0);
  }

  #limitOvertaken(answeredId: number): void {
    for (const call of this.#pending) {
      if (call.id >= answeredId) return;
      if (call.route === null) this.#pending.giveUpWithin(call, LOST_MS, () => this.#expire(call));
    }
  }

  #expire(call: Call): void {
    const problem = this.#storeProblem;
    const why = problem === null ? 'no leader has answered in time' : `the store fails: ${problem}`;
    this.#pending.fail(call, outcome => standbyError(outcome, why));
  }
}

function isHeartbeat({ sink }: Call): boolean {
  return sink === HEARTBEAT;
}

function standbyError(outcome: Outcome, why: string): KontikiError {
  const text = `this instance is a standby, whose calls go through the checkpoint store, and ${why}.`;
  return new KontikiError(outcome === 'unknown' ? 'TIMEOUT' : 'NO_LEADER', outcome, text);
}
