// Closed-loop clients: each sends one operation at a time to a node, waits until a timeout, and retries on another node
// when that is safe. In a session a client retries until it knows the outcome; without one, a missing answer leaves the
// outcome unknown.

import type { KontikiError } from '../../../core/base/errors.ts';
import {
  IGNORING_SINK,
  type ProposalSink,
  type ReadSink,
} from '../../../core/engine/driver/driver-types.ts';
import type { LogIndex } from '../../../core/engine/raft/types.ts';
import type { AppliedTable } from '../cluster/applied.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { Member } from '../cluster/member.ts';
import type { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import type { World } from '../time/world.ts';
import type { Plan } from '../types.ts';
import type { Operation, Workload } from './workload.ts';

export interface ClientParts {
  readonly world: World;
  readonly seed: number;
  readonly plan: Plan;
  readonly judge: Judge;
  readonly cluster: Cluster;
  readonly applied: AppliedTable;
  readonly workload: Workload;
  /** The numbers of the operations to call; null: all. */
  readonly only: ReadonlySet<number> | null;
}

export interface ClientCounts {
  operations: number;
  acknowledged: number;
  failed: number;
  unknown: number;
}

/** The interface between a run and its clients, for any workload. */
export interface ClientPool {
  readonly counts: ClientCounts;
  /** The numbers of the operations that were called. */
  readonly called: readonly number[];
  start(): void;
  /** No new operations; those in progress may end. */
  stop(): void;
  takeNumber(): number;
  /** Proposes many commands at once, without waiting for their answers. */
  flood(member: Member, count: number, chance: Prng): void;
}

const RETRY_US = 50_000;
const ATTEMPTS_MAX = 40;
const SWEEP_US = 250_000;

export class Clients implements ClientPool {
  readonly counts: ClientCounts = { operations: 0, acknowledged: 0, failed: 0, unknown: 0 };
  /** The numbers of the operations that were called. */
  readonly called: number[] = [];
  stopped = false;
  readonly #parts: ClientParts;
  readonly #clients: Client[] = [];
  #nextOperation = 1;

  constructor(parts: ClientParts) {
    this.#parts = parts;
    for (let id = 1; id <= parts.plan.clients; id++) {
      this.#clients.push(new Client(this, parts, id));
    }
  }

  start(): void {
    for (const client of this.#clients) client.start();
    this.#sweepLater();
  }

  /** No new operations; those in progress may end. */
  stop(): void {
    this.stopped = true;
  }

  takeNumber(): number {
    return this.#nextOperation++;
  }

  flood(member: Member, count: number, chance: Prng): void {
    flood(this, this.#parts.workload, member, count, chance);
  }

  #sweepLater(): void {
    this.#parts.world.after(SWEEP_US, 'check', null, () => {
      for (const client of this.#clients) client.expire();
      this.#sweepLater();
    });
  }
}

export function flood(
  crowd: ClientPool,
  workload: Workload,
  { driver, incarnation }: Member,
  count: number,
  chance: Prng,
): void {
  for (let i = 0; i < count && driver !== null; i++) {
    const operation = workload.next(crowd.takeNumber(), 0, chance);
    if (operation.isRead) continue;
    workload.unknown(workload.called(-operation.number, operation));
    incarnation!.process.enter(() => driver.propose(operation.data, IGNORING_SINK));
  }
}

class Client {
  readonly id: number;
  readonly #all: Clients;
  readonly #parts: ClientParts;
  readonly #chance: Prng;
  readonly #usesSession: boolean;
  #session = 0;
  #sequence = 0;
  /** The node that answered last time. */
  #favourite: Member | null = null;
  #current: Call | null = null;
  #begunAt = 0;

  constructor(all: Clients, parts: ClientParts, id: number) {
    this.id = id;
    this.#all = all;
    this.#parts = parts;
    this.#chance = Prng.stream(parts.seed, 'client', id);
    this.#usesSession = this.#chance.chance(parts.plan.sessionShare);
  }

  /** Schedules the next call for its due time, or at once if that has passed. */
  start(): void {
    const at = this.#begunAt + this.#pauseUs();
    this.#later(Math.max(0, at - this.#parts.world.now), () => this.#begin());
  }

  /** Abandons the current call if its deadline has passed. */
  expire(): void {
    const call = this.#current;
    if (call !== null && this.#parts.world.now >= call.deadline) this.#giveUp(call);
  }

  /** The answer to an attempt. */
  answered(attempt: Attempt, result: unknown, index: LogIndex): void {
    const { call } = attempt;
    const { applied, workload } = this.#parts;
    if (call.isDone) return;
    if (call.operation === null) {
      this.#session = result as number;
      this.#sequence = 0;
      return this.#end(call);
    }
    applied.acknowledged = Math.max(applied.acknowledged, index);
    this.#all.counts.acknowledged += 1;
    if (call.history >= 0) workload.ok(call.history, result);
    this.#end(call);
  }

  readReady(attempt: Attempt): void {
    const { call, member, atLeast } = attempt;
    const { machine, driver } = member;
    if (call.isDone || machine === null || driver === null) return;
    const { judge, workload } = this.#parts;
    judge.check('A-22', member.id, driver.appliedIndex >= atLeast, () => {
      const text = `a read on node ${member.id} is answered at entry ${driver.appliedIndex}`;
      return `${text}, although entry ${atLeast} was acknowledged before it began`;
    });
    this.#all.counts.acknowledged += 1;
    workload.ok(call.history, workload.read(machine, call.operation!));
    this.#end(call);
  }

  refused(attempt: Attempt, error: KontikiError): void {
    const { call } = attempt;
    const { operation } = call;
    if (error.outcome !== 'not-applied') call.mayHaveEffect = true;
    call.reason = error.message;
    if (call.isDone) return;
    this.#favourite = null;
    if (error.code === 'SESSION_EXPIRED') this.#parts.judge.mark('sessionEvicted');
    if (error.code === 'OVERLOADED') this.#parts.judge.mark('tooMuchUncommitted');
    if (error.code === 'SESSION_EXPIRED' || error.code === 'SEQUENCE_TOO_OLD') {
      this.#session = 0;
      return this.#giveUp(call);
    }
    const repeatable = operation === null || operation.isRead || call.session !== 0;
    if (repeatable && call.attempts < ATTEMPTS_MAX) {
      this.#later(this.#retryUs(call), () => this.#attempt(call));
      return;
    }
    this.#giveUp(call);
  }

  // -------------------------------------------------------------------------- operations

  #begin(): void {
    if (this.#all.stopped) return;
    this.#begunAt = this.#parts.world.now;
    if (this.#usesSession && this.#session === 0) {
      this.#attempt(this.#open(null, 0, 0));
      return;
    }
    const { workload, only, seed } = this.#parts;
    const number = this.#all.takeNumber();
    const operation = workload.next(number, this.id, Prng.stream(seed, 'operation', number));
    if (only !== null && !only.has(number)) return this.start();
    const inSession = this.#session !== 0 && !operation.isRead;
    if (inSession) this.#sequence += 1;
    this.#all.counts.operations += 1;
    this.#all.called.push(number);
    const history = workload.called(this.id, operation);
    this.#attempt(this.#open(operation, inSession ? this.#sequence : 0, history));
  }

  #open(operation: Operation | null, sequence: number, history: number): Call {
    const { world, plan } = this.#parts;
    const deadline = world.now + plan.clientTimeoutMs * 1000;
    const session = sequence === 0 ? 0 : this.#session;
    const call = new Call(operation, { history, session, sequence, deadline });
    this.#current = call;
    return call;
  }

  #attempt(call: Call): void {
    if (call.isDone || this.#current !== call) return;
    const member = this.#choose();
    if (member?.driver == null) {
      this.#later(RETRY_US, () => this.#attempt(call));
      return;
    }
    const { driver, incarnation } = member;
    const { operation } = call;
    this.#favourite = member;
    call.attempts += 1;
    const attempt = new Attempt(this, call, member, this.#parts.applied.acknowledged);
    incarnation!.process.enter(() => {
      if (operation === null) driver.openSession(attempt);
      else if (operation.isRead) driver.read(attempt);
      else if (call.session === 0) driver.propose(operation.data, attempt);
      else driver.proposeInSession(call.session, call.sequence, operation.data, attempt);
    });
  }

  #choose(): Member | null {
    const { cluster } = this.#parts;
    if (this.#favourite?.driver != null && this.#chance.chance(0.9)) return this.#favourite;
    const running = cluster.running();
    if (running.length === 0) return null;
    const any = this.#chance.pick(running);
    if (this.#chance.chance(0.3)) return any;
    return cluster.member(any.driver?.leader ?? 0) ?? any;
  }

  #giveUp(call: Call): void {
    const { workload, applied } = this.#parts;
    if (call.isDone) return;
    // Without any attempt that could have had an effect, it certainly had none.
    const failed = call.operation?.isRead === true || call.attempts === 0 || call.isHarmless;
    if (call.operation !== null) {
      if (failed) {
        this.#all.counts.failed += 1;
        workload.failed(call.history);
        if (!call.operation.isRead) applied.refused(call.operation.number, call.reason);
      } else {
        this.#all.counts.unknown += 1;
        workload.unknown(call.history);
      }
    }
    // The command may still be in some queue: its number must not be used for another.
    if (call.session !== 0 && !failed) this.#session = 0;
    this.#end(call);
  }

  #end(call: Call): void {
    call.isDone = true;
    if (this.#current !== call) return;
    this.#current = null;
    this.start();
  }

  /** The interval between the starts of two calls. */
  #pauseUs(): number {
    const { clients, operationsPerSecond } = this.#parts.plan;
    const mean = (clients * 1e6) / operationsPerSecond;
    return mean * (0.5 + this.#chance.float());
  }

  #retryUs(call: Call): number {
    return RETRY_US * Math.min(8, call.attempts) * (0.5 + this.#chance.float());
  }

  #later(us: number, run: () => void): void {
    this.#parts.world.after(us, 'client', null, run);
  }
}

/** One operation of a client, over all its attempts; without an operation it opens a session. */
class Call {
  readonly operation: Operation | null;
  readonly history: number;
  readonly session: number;
  readonly sequence: number;
  readonly deadline: number;
  attempts = 0;
  isDone = false;
  /** Some attempt ended without a definite answer. */
  mayHaveEffect = false;
  /** Attempts that were answered, definitely or not. */
  answers = 0;
  /** The reason of the last refusal. */
  reason = 'it was never sent';

  constructor(
    operation: Operation | null,
    rest: { history: number; session: number; sequence: number; deadline: number },
  ) {
    this.operation = operation;
    this.history = rest.history;
    this.session = rest.session;
    this.sequence = rest.sequence;
    this.deadline = rest.deadline;
  }

  /** Whether every attempt was definitely refused. */
  get isHarmless(): boolean {
    return !this.mayHaveEffect && this.answers === this.attempts;
  }
}

/** One try on one node. */
class Attempt implements ProposalSink, ReadSink {
  readonly call: Call;
  readonly member: Member;
  /** The highest index acknowledged to any client before this attempt began. */
  readonly atLeast: LogIndex;
  readonly #client: Client;
  #answered = false;

  constructor(client: Client, call: Call, member: Member, atLeast: LogIndex) {
    this.#client = client;
    this.call = call;
    this.member = member;
    this.atLeast = atLeast;
  }

  applied(result: unknown, index: LogIndex): void {
    if (this.#answer()) this.#client.answered(this, result, index);
  }

  ready(): void {
    if (this.#answer()) this.#client.readReady(this);
  }

  failed(error: KontikiError): void {
    if (this.#answer()) this.#client.refused(this, error);
  }

  #answer(): boolean {
    if (this.#answered) throw new Error('a driver answered one call twice');
    this.#answered = true;
    this.call.answers += 1;
    return true;
  }
}
