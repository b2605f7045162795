// Gives each result of a node's database to its caller in a task of its own. A caller may then block the event loop, as
// for rendering, so each turn has a time budget, after which the node's timers and messages come first (node-priority.ts).
//
// Programs rely on the usual order of overlapping calls, as when a write clears a cache. So reads and writes share one
// queue, and no read is delivered after a write of this node that it has missed.

import { type Clock, pause } from '../../../core/base/clock.ts';
import { KontikiError } from '../../../core/base/errors.ts';
import type { LeasedReads } from './leased-reads.ts';
import { NodePriority, type NodeWork } from './node-priority.ts';
import { inOwnTask, type Task } from './tasks.ts';

const TURN_MS = 5;
const TASKS_PER_TURN = 128;
/** This limit is twice the number of reads that can wait for a read barrier. */
const WAITING_MAX = 100_000;
/**
 * While results wait for longer than LATE_MS, new requests may add only GROWTH_MAX more. A fixed limit on the queue would
 * either refuse a large Promise.all(), or let lasting overload fill the heap with open requests.
 */
const LATE_MS = 1000;
const GROWTH_MAX = 1000;
/**
 * The time for which one task may go on with local reads. Local reads resolve at once, so a loop over them would keep the
 * node from its timers and messages.
 */
export const TASK_MS_MAX = 20;
/** The same limit for reads under a lease as a count, because the clock of a test may stand still within a task. */
const TASK_READS_MAX = 100;

export interface ResultHost extends NodeWork {
  readonly clock: Clock;
  readonly lease?: LeasedReads | undefined;
  machine(): unknown;
  /** Returns a number that changes whenever the local state may have become older than an earlier read has found it. */
  epoch(): number;
}

export interface Reader<M> {
  read<T>(query: (machine: M) => T): Promise<T>;
  localRead<T>(query: (machine: M) => T): T;
  /** The read begins a transaction, whose guarantees do not depend on clocks. So it uses no lease. */
  readonly needsQuorum?: boolean;
}

/** Queries that have passed their barrier. They run together, so that no write comes between them. */
export type QueryGroup = Set<() => void>;

/** The request scope that makes a read. */
export interface ReadOwner {
  readonly group?: QueryGroup | undefined;
  /** The number of writes that the request has called. */
  writes(): number;
  /** Whether the request has had a result. Until then it follows none, even if a queue makes its read in another's task. */
  hasResult(): boolean;
  /** The barriers of the request that have not passed. Each settles after its query, if a write follows that. */
  readonly barriers: Set<Promise<unknown>>;
  /** The longest wait in the queue after which the read still gets its result. The value may rise while the read waits. */
  timeoutMs(): number;
}

interface Waiting {
  /** Runs the query of a read, unless the query has already run. Null for the result of a write. */
  readonly query: (() => void) | null;
  readonly deliver: (waitedMs: number) => void;
  readonly since: number;
  next: Waiting | null;
}

export class ResultQueue {
  readonly #host: ResultHost;
  readonly #priority: NodePriority;
  #first: Waiting | null = null;
  #last: Waiting | null = null;
  #size = 0;
  /** The largest size that the queue has had while no result was late. It is reset when the queue is empty. */
  #timelySize = 0;
  #scheduledTasks = 0;
  #waitsForNode = false;
  /** The start of the running task, if it has delivered a result. */
  #deliveredAt: number | null = null;
  /** The reads that may still follow that result under a lease. A write ends them, so that no later read overtakes it. */
  #leasedReadsLeft = 0;
  #turnBeganAt: number | null = null;
  /** The time that this turn has spent on queries that ran at their barrier instead of at their delivery. */
  #earlyMs = 0;
  #writesCalled = 0;
  #requestsBegun = 0;
  /** The number of requests that had begun before the newest finished barrier was started. */
  #requestsCovered = 0;
  #pauses = 0;
  #isClosed = false;

  constructor(host: ResultHost) {
    this.#host = host;
    this.#priority = new NodePriority(host.clock, host);
  }

  requestBegins(): void {
    this.#requestsBegun += 1;
  }

  /** Whether the local state has every write that was acknowledged before the newest request began. */
  get coversAllRequests(): boolean {
    return this.#requestsCovered === this.#requestsBegun;
  }

  /** Runs the waiting queries while the database is still open. */
  close(): void {
    this.#isClosed = true;
    for (let one = this.#first; one !== null; one = one.next) one.query?.();
    this.#schedule();
  }

  /** Lets the node's timers and messages run. No other result is delivered meanwhile, so none overtakes the caller's. */
  async pause(): Promise<void> {
    this.#pauses += 1;
    await pause(this.#host.clock, 0);
    this.#pauses -= 1;
    this.#schedule();
  }

  /** Refuses the first call of a request if the queue keeps growing while its results are late. */
  checkGrowth(): void {
    if (this.#size >= this.#timelySize + GROWTH_MAX && this.#delayMs() > LATE_MS)
      throw fullError(this.#size);
  }

  /** Refuses a write if the oldest result has waited for longer than `timeoutMs`. Once a write has run, it can't be refused. */
  checkDelay(timeoutMs: number): void {
    if (this.#delayMs() > timeoutMs) throw lateError(timeoutMs);
  }

  write<T>(run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#checkRoom();
      this.#writesCalled += 1;
      this.#leasedReadsLeft = 0;
      run().then(
        result => this.#add(() => resolve(result)),
        error => this.#add(() => reject(error)),
      );
    });
  }

  /**
   * Makes a linearizable read. The query normally runs in the task that delivers its result, so it counts towards the turn's
   * budget.
   */
  read<M, T>(reader: Reader<M>, query: (machine: M) => T, owner?: ReadOwner): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#checkRoom();
      const host = this.#host;
      const group = owner?.group;
      const leased = reader.needsQuorum ? null : this.#readUnderLease(owner);
      if (leased === 'now') return resolve(reader.localRead(query));
      const writes = this.#writesCalled;
      const ownWrites = owner?.writes();
      const requests = this.#requestsBegun;
      const epoch = host.epoch();
      let answer: (() => void) | null = null;
      const run = (get: () => T): void => {
        try {
          const result = get();
          answer = () => resolve(result);
        } catch (error) {
          answer = () => reject(error);
        }
      };
      const runLocally = (): void => {
        group?.delete(runLocally);
        if (answer === null && epoch === host.epoch()) run(() => reader.localRead(query));
      };
      const deliver = (waitedMs: number): void => {
        // A query that has run is never refused, because its result may be a snapshot that the caller must release.
        if (owner !== undefined && answer === null && waitedMs > owner.timeoutMs()) {
          group?.delete(runLocally);
          return reject(lateError(owner.timeoutMs()));
        }
        runLocally();
        for (const other of group ?? []) other();
        if (answer !== null) answer();
        else resolve(this.read(reader, query, owner));
      };
      if (leased === 'queued') {
        // The query runs at once, so that no write that is called later overtakes it.
        runLocally();
        return this.#add(deliver);
      }
      const passed = (machine: M): void => {
        // A devCluster() may have moved the read to another node.
        const isHere = machine === host.machine();
        if (isHere) this.#requestsCovered = Math.max(this.#requestsCovered, requests);
        // As in Promise.all([select, delete]), a write that was called later must not overtake the query in the queue.
        // A scope tells which writes are its own. Without one, any write may be the caller's.
        const precedesWrite = group === undefined && writes !== this.#writesCalled;
        const precedesOwnWrite = ownWrites !== owner?.writes();
        const isEarly = precedesOwnWrite || (precedesWrite && this.#earlyMs < TURN_MS);
        if (!isHere || this.#isClosed || isEarly) {
          const from = host.clock.now();
          run(() => query(machine));
          this.#earlyMs += host.clock.now() - from;
        }
        group?.add(runLocally);
        this.#add(deliver, runLocally);
      };
      const barrier: Promise<unknown> = reader.read(passed).then(
        () => owner?.barriers.delete(barrier),
        error => {
          owner?.barriers.delete(barrier);
          this.#add(() => reject(error));
        },
      );
      owner?.barriers.add(barrier);
    });
  }

  /**
   * Decides when a read under the lease gets its result; null if it needs a barrier. One that directly follows a
   * result continues that task. Any other waits for a task of its own. It can't be refused once it has run, so a queue that
   * is behind takes none.
   */
  #readUnderLease(owner: ReadOwner | undefined): 'now' | 'queued' | null {
    const { clock, lease } = this.#host;
    // It would overtake an earlier read of its request.
    if (lease === undefined || this.#isClosed || owner?.barriers.size || owner?.group?.size)
      return null;
    const deliveredAt = this.#deliveredAt;
    const followsResult = deliveredAt !== null && clock.now() - deliveredAt <= TASK_MS_MAX;
    if (followsResult && owner?.hasResult() !== false && this.#leasedReadsLeft-- > 0)
      return lease.admits(true) ? 'now' : null;
    return this.#delayMs() <= TURN_MS && lease.admits(false) ? 'queued' : null;
  }

  /** Refuses a call before it runs, if the queue is full. */
  #checkRoom(): void {
    if (this.#size >= WAITING_MAX) throw fullError(this.#size);
  }

  #delayMs(): number {
    return this.#first === null ? 0 : this.#host.clock.now() - this.#first.since;
  }

  #add(deliver: Waiting['deliver'], query: Waiting['query'] = null): void {
    const waiting = { query, deliver, since: this.#host.clock.now(), next: null };
    if (this.#last === null) this.#first = waiting;
    else this.#last.next = waiting;
    this.#last = waiting;
    this.#size += 1;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isClosed) return this.#addTasks();
    if (this.#waitsForNode) return;
    if (!this.#priority.comesFirst) return this.#addTasks();
    if (this.#scheduledTasks > 0 || this.#size === 0) return;
    this.#waitsForNode = true;
    void this.#priority.idle(this.#delayMs()).then(() => {
      this.#waitsForNode = false;
      this.#addTasks();
    });
  }

  #addTasks(): void {
    const wanted = this.#isClosed ? this.#size : Math.min(this.#size, TASKS_PER_TURN);
    for (; this.#scheduledTasks < wanted; this.#scheduledTasks++)
      inOwnTask(this.#host.clock, this.#step, this.#stepEnded);
  }

  readonly #step = ({ beganAt }: Task): void => {
    this.#scheduledTasks -= 1;
    if (this.#pauses > 0 && !this.#isClosed) return;
    if (this.#turnBeganAt === null) {
      this.#turnBeganAt = beganAt;
      this.#earlyMs = 0;
      inOwnTask(this.#host.clock, () => (this.#turnBeganAt = null));
    }
    if (this.#isClosed || beganAt - this.#turnBeganAt < TURN_MS) this.#deliverFirst(beganAt);
    this.#schedule();
  };

  readonly #stepEnded = (): void => {
    if (this.#deliveredAt === null) return;
    this.#priority.recordCaller(this.#host.clock.now() - this.#deliveredAt);
    this.#deliveredAt = null;
  };

  #deliverFirst(now: number): void {
    this.#deliveredAt = now;
    this.#leasedReadsLeft = TASK_READS_MAX;
    const first = this.#first!;
    const waitedMs = now - first.since;
    if (waitedMs <= LATE_MS) this.#timelySize = Math.max(this.#timelySize, this.#size);
    this.#first = first.next;
    first.next = null;
    if (this.#first === null) {
      this.#last = null;
      this.#timelySize = 0;
    }
    this.#size -= 1;
    first.deliver(waitedMs);
  }
}

function fullError(size: number): KontikiError {
  const text = `${size} results wait for their callers on this node, whose event loop is overloaded. Try again after a pause.`;
  return new KontikiError('OVERLOADED', 'not-applied', text);
}

function lateError(timeoutMs: number): KontikiError {
  const text = `results wait for more than the request's ${timeoutMs} ms on this node, whose event loop is overloaded. Try again after a pause.`;
  return new KontikiError('OVERLOADED', 'not-applied', text);
}
