// The steps from which small cases are written. One server is under test, and the case delivers each of its messages.
// The lab writes the requests that it receives. Replies come from peers that run the student's code with stopped clocks,
// because a reply may have fields that only that code understands. lab/student checks each event, as in any scenario.

import { Cluster } from '../cluster/cluster.ts';
import { serverName } from '../cluster/failure.ts';
import type { Caller } from '../student/calls.ts';
import { SILENCE_MS } from '../student/election-timer.ts';
import { HEARTBEAT_GAP_MS } from '../student/heartbeats.ts';
import type { Incarnation } from '../student/incarnation.ts';
import { REACTION_MS } from '../student/monitor.ts';
import type { StudentServer } from '../student/server.ts';
import { lastOf, type State } from '../student/state.ts';
import type { Exchange, Request } from '../student/step.ts';
import type { Student } from '../student/student.ts';
import type { AddedFields } from './added-fields.ts';
import { entriesOf, type Log } from './logs.ts';

/** The server under test. It is not server 0, so that it can vote for that falsy id. */
export const TESTED = 1;
/** The limit for work that a server may leave to a timer, such as applying or sending the next entries. */
const WORK_MS = 2000;
const REPAIR_EXCHANGES = 3;

export interface SmallCase {
  readonly servers: number;
  /** Cases run in the order of their sizes, so that the first failure is a smallest one. */
  readonly size: number;
  run(lab: CaseLab): Promise<void>;
}

/** A request of the tested server that has not been delivered. */
export interface Call {
  readonly caller: Caller;
  readonly request: Request;
}

export class CaseLab extends Cluster<StudentServer> {
  readonly #added: AddedFields;
  readonly #calls: Call[] = [];
  #commands = 0;

  constructor(servers: number, seed: number, student: Student, added: AddedFields) {
    super({ servers, seed, onlyClockOf: TESTED }, student);
    this.#added = added;
    student.intercept = (caller, request) => {
      if (caller.id === TESTED) this.#calls.push({ caller, request });
    };
  }

  get state(): State {
    return this.#tested.state!;
  }

  /** Highest first, because server 0 is the earlier leader in most cases. */
  get peers(): number[] {
    return this.ids.filter(id => id !== TESTED).reverse();
  }

  /** The fewest peers that form a majority with the tested server. */
  get quorum(): number[] {
    return this.peers.slice(0, Math.floor(this.servers.length / 2));
  }

  get #tested(): Incarnation {
    return this.server(TESTED).incarnation!;
  }

  /** A peer starts when it gets its first request. */
  override open(): Promise<this> {
    return super.open([TESTED]);
  }

  /** Delivers a request that the lab has written. */
  async send(request: Request, to = TESTED): Promise<void> {
    await this.#receive(to, request, this.#added.complete(request));
  }

  /** Returns the service's state after these entries, which count as committed from now on. */
  snapshotOf(log: Log): string {
    this.applied.reset(0);
    for (const [i, { command }] of entriesOf(log).entries()) this.applied.apply(0, i + 1, command);
    return this.applied.snapshotOf(0);
  }

  /** Calls snapshot() for an index that the server has applied. */
  async compact(index: number, data: string): Promise<void> {
    this.#tested.snapshot(index, data);
    if (await this.within(WORK_MS, () => this.state.lastIncludedIndex >= index)) return;
    this.fail('snapshotNotKept', { index, last: this.state.lastIncludedIndex }, TESTED);
  }

  async submit(): Promise<void> {
    this.#commands += 1;
    this.#tested.submit(`c${this.#commands}`);
    await this.#settle();
  }

  /** Waits for the server's next election, and for its requests. */
  async campaign(): Promise<void> {
    const term = this.state.currentTerm;
    this.dropCalls();
    await this.until(SILENCE_MS, () => this.state.currentTerm > term);
    await this.expectCalls('votesNotRequested', REACTION_MS);
  }

  /** Gives the candidate the votes of a bare majority, and waits for its first heartbeats. */
  async elect(): Promise<void> {
    for (const peer of this.quorum) await this.exchange(await this.nextCall(peer));
    await this.until(WORK_MS, () => this.state.role === 'leader');
    await this.expectCalls('noHeartbeat', REACTION_MS);
  }

  /** Loses the undelivered requests. The server learns of that up to a second later. */
  dropCalls(): void {
    for (const { caller } of this.#calls.splice(0)) caller.lost();
  }

  /** Fails unless the server has an undelivered request for each peer in time. */
  async expectCalls(kind: 'votesNotRequested' | 'noHeartbeat', ms: number): Promise<void> {
    const omitted = (): number | undefined => this.peers.find(peer => this.#find(peer) === -1);
    if (await this.within(ms, () => omitted() === undefined)) return;
    this.fail(kind, { peer: serverName(omitted()!), ms }, TESTED);
  }

  /** Takes the oldest request to the peer that belongs to the server's present term and role. */
  async nextCall(peer: number): Promise<Call> {
    if (!(await this.within(HEARTBEAT_GAP_MS, () => this.#find(peer) !== -1))) {
      this.fail('noHeartbeat', { peer: serverName(peer), ms: HEARTBEAT_GAP_MS }, TESTED);
    }
    return this.#calls.splice(this.#find(peer), 1)[0]!;
  }

  /** Takes a candidate's next request to the peer; null if it sends none before its election ends. */
  async repeatedCall(peer: number): Promise<Call | null> {
    const term = this.state.currentTerm;
    const hasEnded = (): boolean => this.state.currentTerm !== term;
    await this.until(SILENCE_MS, () => hasEnded() || this.#find(peer) !== -1);
    return hasEnded() ? null : this.nextCall(peer);
  }

  /** Delivers the request, and returns the function that delivers its reply. */
  async deliver({ caller, request }: Call): Promise<() => Promise<void>> {
    const json = JSON.stringify(request.args);
    const reply = await this.#receive(request.peer, { ...request, peer: TESTED }, json);
    return () => {
      caller.answered({ ...request, reply: JSON.parse(reply) } as Exchange, reply);
      return this.#settle();
    };
  }

  async exchange(call: Call): Promise<void> {
    await (await this.deliver(call))();
  }

  /** Exchanges enough messages to repair a small log. A leader need not do so while it waits for a reply or a command. */
  async exchangeSome(peer: number): Promise<void> {
    for (let i = 0; i < REPAIR_EXCHANGES; i++) await this.exchange(await this.nextCall(peer));
  }

  /** Exchanges messages until the leader knows that the peer has its whole log. */
  async replicateTo(peer: number): Promise<void> {
    const deadline = this.nowMs + WORK_MS;
    for (;;) {
      const { index } = lastOf(this.state);
      const match = this.state.matchIndex[peer];
      const next = this.state.nextIndex[peer];
      if (match === index && next === index + 1) return;
      if (this.nowMs > deadline) {
        const details = { peer, index, match: String(match), next: String(next), ms: WORK_MS };
        this.fail('notReplicated', details, TESTED);
      }
      await this.exchange(await this.nextCall(peer));
      await this.sleep(1);
    }
  }

  /** Commits a new command with a bare majority. */
  async commit(): Promise<void> {
    await this.submit();
    for (const peer of this.quorum) await this.replicateTo(peer);
    await this.until(WORK_MS, () => this.state.commitIndex === lastOf(this.state).index);
    await this.expectApplied();
  }

  /** Waits until the service has all that the server knows to be committed. */
  async expectApplied(): Promise<void> {
    const index = Math.max(this.state.commitIndex, this.state.lastIncludedIndex);
    const last = (): number => this.applied.lastIndexOf(TESTED);
    const isDone = (): boolean =>
      last() >= index && this.state.lastApplied === last() && this.state.commitIndex >= index;
    if (isDone() || (await this.within(WORK_MS, isDone))) return;
    if (last() < index) this.fail('applyStalled', { index, last: last() }, TESTED);
    const { lastApplied, commitIndex } = this.state;
    this.fail('appliedNotRecorded', { last: last(), lastApplied, commitIndex }, TESTED);
  }

  /** Fails if the server is overdue with an election. */
  expectNoStall(): void {
    const failure = this.#tested.diagnose();
    if (failure !== null) this.fail(failure.kind, failure.details, TESTED);
  }

  #find(to: number): number {
    const { currentTerm, role } = this.state;
    return this.#calls.findIndex(
      ({ request: { peer, method, args } }) =>
        peer === to &&
        args.term === currentTerm &&
        (method !== 'requestVote') === (role === 'leader'),
    );
  }

  async #receive(to: number, { peer, method }: Request, json: string): Promise<string> {
    if (!this.server(to).isUp) await this.restart(to);
    let reply = '';
    this.server(to).incarnation!.receive(peer, method, json, text => (reply = text));
    await this.#settle();
    return reply;
  }

  async #settle(): Promise<void> {
    await this.world.settle();
    this.check();
  }
}
