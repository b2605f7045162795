// The leader's side of standbys: it takes their calls from the store, executes them, and sends the answers back.

import { type Clock, wallOf } from '../../../core/base/clock.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { ProposalSink } from '../../../core/engine/driver/driver-types.ts';
import { type LogIndex, NO_DATA, type NodeId } from '../../../core/engine/raft/types.ts';
import { contentOf, isVersionedCommand, type UserCommand } from '../../node/formats/envelope.ts';
import { type Caller, perform } from '../calls/requests.ts';
import { HeardReleases } from './heard-releases.ts';
import { type Mailboxes, Poller, takeBatch } from './mailboxes.ts';
import {
  answersMailbox,
  CALLS_MAILBOX,
  type CallsHeader,
  CLIENT_VERSION,
  type Message,
  type StandbyAnswer,
} from './messages.ts';

export interface StandbyServerHost {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly mailboxes: Mailboxes;
  /** Checks the lease for each call. */
  readonly caller: Caller;
  /** Whether this instance leads a cluster with a journal, and is not handing over to another voter. */
  isServing(): boolean;
  /** The index up to which a standby must apply the journal to have the leader's present state. */
  neededIndex(): LogIndex;
  lockWaitMs(): number;
  standbyArrived(): void;
  /** The lowest `commandVersion` among the members and standbys. */
  lowestVersion(): number;
}

/** The intervals at which the leader looks for calls: after a write, after any call, with idle standbys, and without any. */
const POLL_MS = { busy: 20, active: 100, standbys: 260, none: 2000 };
const BUSY_MS = 300;
const ACTIVE_MS = 5000;
/** Two reads of one standby within this time are more than its heartbeats. */
const HEARTBEAT_GAP_MS = 1000;
/** The time without a call after which a standby is forgotten. A standby makes a call every two seconds. */
export const FORGET_MS = 6000;
/** A call is dropped this long after its timeout. The margin covers clocks that differ. */
const EXPIRY_MARGIN_MS = 60_000;

/** Answers are sent again while the store fails. A standby ignores a second copy. */
const RESEND = { everyMs: 200, forMs: 30_000 };

interface Outgoing {
  readonly at: number;
  readonly item: StandbyAnswer;
  readonly data: Uint8Array;
}

export class StandbyServer {
  releases: HeardReleases = new HeardReleases();
  readonly #host: StandbyServerHost;
  readonly #taking: Poller;
  readonly #sending: Poller;
  readonly #standbys = new Map<NodeId, { readonly version: number; readonly heardAt: number }>();
  readonly #unsent = new Map<NodeId, Outgoing[]>();
  /** When this instance began to serve, if it does. Standbys of the previous leader may be waiting. */
  #since: number | null = null;
  #busyAt = Number.NEGATIVE_INFINITY;
  #activeAt = Number.NEGATIVE_INFINITY;
  #takenAt = 0;
  #inFlight = 0;
  #isSendFailing = false;

  constructor(host: StandbyServerHost) {
    this.#host = host;
    this.#taking = new Poller(host.clock, () => this.#take());
    this.#sending = new Poller(host.clock, () => this.#send());
  }

  /** The `commandVersion` of each standby, without clients. */
  get versions(): [NodeId, number][] {
    return [...this.#standbys]
      .filter(([, { version }]) => version !== CLIENT_VERSION)
      .map(([id, { version }]) => [id, version]);
  }

  /** Whether a call was taken that has not been answered, and the store takes answers. */
  get isBusy(): boolean {
    return this.#inFlight > 0 && !this.#isSendFailing;
  }

  tick(): void {
    const { clock, isServing } = this.#host;
    for (const [id, { heardAt }] of this.#standbys)
      if (clock.now() - heardAt > FORGET_MS) this.#standbys.delete(id);
    if (!isServing()) this.#endServing();
    else if (this.#since === null) {
      this.#since = this.#takenAt = clock.now();
      this.#taking.within(0);
    }
  }

  /** Looks for calls now, if there are standbys. */
  poll(): void {
    if (this.#since !== null && this.#standbys.size > 0) this.#taking.now();
  }

  /** Later calls stay in the store, for the next leader. */
  stopTaking(): void {
    this.#taking.stop();
  }

  stop(): void {
    this.#taking.stop();
    this.#sending.stop();
  }

  /** Another leader may take the calls from now on. */
  #endServing(): void {
    if (this.#since !== null) this.releases = new HeardReleases();
    this.#since = null;
  }

  async #take(): Promise<number | null> {
    const { clock, mailboxes, isServing } = this.#host;
    if (!isServing()) {
      this.#endServing();
      return null;
    }
    this.#inFlight += 1;
    // The lease and the journal report a store that fails.
    const messages = await mailboxes.take<CallsHeader>(CALLS_MAILBOX).catch(() => null);
    this.#inFlight -= 1;
    if (messages === null) return POLL_MS.none / 4;
    const now = clock.now();
    this.releases.listened(Math.min(now - this.#takenAt, POLL_MS.none));
    this.#takenAt = now;
    for (const message of messages) {
      this.releases.heard(message.header);
      this.#execute(message);
    }
    if (now - this.#busyAt < BUSY_MS) return POLL_MS.busy;
    const isNew = now - (this.#since ?? now) < FORGET_MS / 2;
    if (isNew || now - Math.max(this.#activeAt, this.#busyAt) < ACTIVE_MS) return POLL_MS.active;
    return this.#standbys.size > 0 ? POLL_MS.standbys : POLL_MS.none;
  }

  #execute({ header: { from, version, sentAt, items }, data }: Message<CallsHeader>): void {
    const { clock, caller } = this.#host;
    const heardAt = this.#standbys.get(from)?.heardAt ?? clock.now();
    if (clock.now() - heardAt < HEARTBEAT_GAP_MS) this.#activeAt = clock.now();
    if (!this.#standbys.has(from) && version !== CLIENT_VERSION) this.#host.standbyArrived();
    this.#standbys.set(from, { version, heardAt: clock.now() });
    items.forEach(({ id, request, timeoutMs }, i) => {
      if (wallOf(clock) > sentAt + timeoutMs + EXPIRY_MARGIN_MS) return;
      const sink = this.#sinkFor(from, id);
      this.#inFlight += 1;
      try {
        if (request.do !== 'read') this.#busyAt = clock.now();
        this.#checkVersion(data[i]!);
        perform(caller, { request, data: data[i]!.slice(), sink, timeoutMs });
      } catch (error) {
        const text = `the leader can't execute the call of a standby: ${messageOf(error)}`;
        sink.failed(
          error instanceof KontikiError
            ? error
            : new KontikiError('VERSION_AHEAD', 'not-applied', text),
        );
      }
    });
  }

  /** A standby does not know the others' versions, and an older state machine would stop at the command. */
  #checkVersion(data: Uint8Array): void {
    if (!isVersionedCommand(data)) return;
    const { version } = contentOf(data) as UserCommand;
    if (version <= this.#host.lowestVersion()) return;
    const text = `the command needs version ${version} of the state machine on all instances, and one has an older version. Try again after the upgrade.`;
    throw new KontikiError('VERSION_AHEAD', 'not-applied', text);
  }

  #sinkFor(standby: NodeId, id: number): ProposalSink {
    const answer = (item: StandbyAnswer, data: Uint8Array = NO_DATA) => {
      if (!this.#unsent.has(standby)) this.#unsent.set(standby, []);
      this.#unsent.get(standby)!.push({ item, data, at: this.#host.clock.now() });
      this.#sending.within(0);
    };
    return {
      applied: (result, index, term) => {
        const item = { id, index, term, needs: this.#host.neededIndex() };
        if (result instanceof Uint8Array) answer(item, result);
        else answer({ ...item, result: result as number | null });
      },
      // The standby has not stopped, and may retry.
      failed: ({ code, outcome, text }) =>
        answer({ id, code: code === 'STOPPED' ? 'LEADER_CHANGED' : code, outcome, text }),
    };
  }

  async #send(): Promise<number | null> {
    const results = await Promise.all([...this.#unsent.keys()].map(id => this.#sendTo(id)));
    this.#isSendFailing = results.includes(false);
    if (this.#unsent.size === 0) return null;
    return this.#isSendFailing ? RESEND.everyMs : 0;
  }

  async #sendTo(standby: NodeId): Promise<boolean> {
    const { id: from, clock, mailboxes, lockWaitMs } = this.#host;
    const queue = this.#unsent.get(standby)!;
    const batch = takeBatch(queue);
    const header = { from, lockWaitMs: lockWaitMs(), items: batch.map(({ item }) => item) };
    const isSent = await mailboxes
      .send(answersMailbox(standby), { header, data: batch.map(({ data }) => data) })
      .then(
        () => true,
        () => false,
      );
    const again = isSent ? [] : batch.filter(({ at }) => clock.now() - at < RESEND.forMs);
    queue.unshift(...again);
    if (queue.length === 0) this.#unsent.delete(standby);
    this.#inFlight -= batch.length - again.length;
    return isSent;
  }
}
