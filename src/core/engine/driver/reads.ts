// Linearizable reads (dissertation §6.4). One ReadIndex request to the leader serves every read that is waiting
// when it is sent. A read that arrives while a request is in flight joins the next one: the answer
// may be older than the read.
//
//   waiting --ask, fresh number--> asked --index known--> until applied --> ready
//      ^------ no answer in time, or the leader can't tell ------'

import { KontikiError } from '../../base/errors.ts';
import type { ReadState } from '../raft/io.ts';
import type { LogIndex } from '../raft/types.ts';
import type { ReadSink } from './driver-types.ts';

/** Reads that arrived within about one tick; they expire together. */
interface Group {
  readonly createdAt: number;
  readonly timeoutMs: number;
  readonly sinks: ReadSink[];
  /** The number of the first ReadIndex request after these reads arrived; 0 until it is made. */
  number: number;
  /** The index to wait for; -1 until it is known. */
  index: LogIndex;
}

export interface ReadLimits {
  readonly requestTimeoutMs: number;
  readonly pendingMax: number;
  /** A ReadIndex request without an answer for this long is retried. */
  readonly retryMs: number;
  /** Reads this close in time share one expiry. */
  readonly groupMs: number;
  /** The first request number. It is random, so that no answer to an earlier run matches. */
  readonly firstNumber: number;
}

/** Groups linearizable reads into ReadIndex requests, and answers each read once its index is applied. */
export class ReadRounds {
  readonly #limits: ReadLimits;
  #waiting: Group[] = [];
  #asked: Group[] = [];
  /** The number of the newest ReadIndex request; 0 while none is in flight. */
  #number = 0;
  /** Unanswered ReadIndex requests. A slow answer still serves the reads that arrived before its request. */
  readonly #open = new Set<number>();
  #nextNumber: number;
  #askedAt = 0;
  /** After the leader has refused a request, the next one waits until this time. */
  #notBefore = 0;
  #untilApplied: Group[] = [];
  #count = 0;

  constructor(limits: ReadLimits) {
    this.#limits = limits;
    this.#nextNumber = limits.firstNumber;
  }

  get count(): number {
    return this.#count;
  }

  /** Adds a read. Returns false, without adding it, if too many are pending. */
  add(sink: ReadSink, now: number, timeoutMs = this.#limits.requestTimeoutMs): boolean {
    const { pendingMax, groupMs } = this.#limits;
    if (this.#count >= pendingMax) return false;
    this.#count += 1;
    const last = this.#waiting[this.#waiting.length - 1];
    const joins = last?.timeoutMs === timeoutMs && now - last.createdAt < groupMs;
    if (joins) last.sinks.push(sink);
    else this.#waiting.push({ createdAt: now, timeoutMs, sinks: [sink], number: 0, index: -1 });
    return true;
  }

  /** Waits for an index that is known to be committed, without a ReadIndex request or a timeout. */
  awaitApplied(sink: ReadSink, index: LogIndex): void {
    this.#count += 1;
    const never = Number.POSITIVE_INFINITY;
    this.#untilApplied.push({ createdAt: 0, timeoutMs: never, sinks: [sink], number: 0, index });
  }

  /** The number of a ReadIndex request to step into the core now; 0 if none is needed. */
  nextRequest(now: number): number {
    const overdue = this.#number !== 0 && now - this.#askedAt >= this.#limits.retryMs;
    if (this.#number !== 0 && !overdue) return 0;
    if (this.#waiting.length === 0 && this.#asked.length === 0) return 0;
    if (now < this.#notBefore) return 0;
    this.#number = this.#nextNumber++;
    this.#open.add(this.#number);
    for (const group of this.#waiting) group.number = this.#number;
    this.#asked.push(...this.#waiting);
    this.#waiting = [];
    this.#askedAt = now;
    return this.#number;
  }

  /** Lets the next request go out now, because the one in flight is probably lost. */
  askAgain(): void {
    this.#number = 0;
    this.#notBefore = 0;
  }

  /** Returns true when the next ReadIndex request may be made. */
  answer(state: ReadState, now: number): boolean {
    if (!this.#open.delete(state.read)) return false;
    const isNewest = state.read === this.#number;
    if (isNewest) this.#number = 0;
    if (state.index === null) {
      if (isNewest) this.#notBefore = now + this.#limits.groupMs;
      return false;
    }
    const served = this.#asked.filter(group => group.number <= state.read);
    this.#asked = this.#asked.filter(group => group.number > state.read);
    for (const group of served) group.index = state.index;
    this.#untilApplied.push(...served);
    this.#forgetOpen();
    return this.#number === 0;
  }

  /** Completes the reads that wait for this index or an earlier one. */
  appliedTo(index: LogIndex): void {
    if (this.#untilApplied.length > 0) this.#serve(index);
  }

  #serve(index: LogIndex): void {
    const due = this.#untilApplied.filter(group => group.index <= index);
    if (due.length === 0) return;
    this.#untilApplied = this.#untilApplied.filter(group => group.index > index);
    for (const group of due) {
      this.#count -= group.sinks.length;
      for (const sink of group.sinks) sink.ready();
    }
  }

  expire(now: number, leaderError: () => KontikiError | null): void {
    if (this.#count === 0) return;
    this.#waiting = this.#expireIn(this.#waiting, now, leaderError);
    this.#asked = this.#expireIn(this.#asked, now, leaderError);
    this.#untilApplied = this.#expireIn(this.#untilApplied, now, leaderError);
    this.#forgetOpen();
  }

  failAll(error: KontikiError): void {
    const groups = [...this.#waiting, ...this.#asked, ...this.#untilApplied];
    this.#waiting = [];
    this.#asked = [];
    this.#untilApplied = [];
    this.#forgetOpen();
    for (const group of groups) this.#fail(group, error);
  }

  /** Forgets the unanswered requests once no read waits for them. */
  #forgetOpen(): void {
    if (this.#asked.length > 0) return;
    this.#number = 0;
    this.#open.clear();
  }

  #expireIn(groups: Group[], now: number, leaderError: () => KontikiError | null): Group[] {
    const isOver = ({ createdAt, timeoutMs }: Group) => createdAt + timeoutMs <= now;
    if (!groups.some(isOver)) return groups;
    for (const group of groups) {
      if (isOver(group)) this.#fail(group, readTimeout(group, leaderError()));
    }
    return groups.filter(group => !isOver(group));
  }

  #fail(group: Group, error: KontikiError): void {
    this.#count -= group.sinks.length;
    for (const sink of group.sinks) sink.failed(error);
  }
}

function readTimeout(group: Group, leaderError: KontikiError | null): KontikiError {
  if (group.index >= 0) {
    const text = `this node has not applied index ${group.index} in time. Ask another node.`;
    return new KontikiError('TIMEOUT', 'not-applied', text);
  }
  const text = 'the leader could not confirm its leadership. Try again, or ask another node.';
  return leaderError ?? new KontikiError('TIMEOUT', 'not-applied', text);
}
