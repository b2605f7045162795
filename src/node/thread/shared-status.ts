// What both threads see at any moment, in memory that they share: a node whose event loop was blocked
// knows at once who leads, and not what it heard last.

import type { NodeId, Term } from '../../raft/types.ts';

/** Clocks that both threads read alike. */
export interface SharedClocks {
  /** Monotonic milliseconds. */
  now(): number;
  /** Milliseconds of a clock that goes on while the machine is suspended. */
  wall(): number;
}

export interface Sight {
  readonly leader: NodeId;
  readonly term: Term;
  readonly hasPlace: boolean;
  readonly compares?: boolean;
  /** No other node can lead within this time; 0 for a node that does not lead. */
  readonly leadsForMs: number;
}

const LEADER = 0;
const TERM = 1;
const HAS_PLACE = 2;
const LEADS_UNTIL = 3;
const LEADS_UNTIL_WALL = 4;
const ANSWERS = 5;
const SHOWN = 6;
const COMPARES = 7;
const FIELDS = 8;

export class SharedStatus {
  readonly memory: SharedArrayBuffer;
  readonly #fields: BigInt64Array;
  readonly #clocks: SharedClocks;

  /** @param memory that of the other thread, which has made it. */
  constructor(
    clocks: SharedClocks,
    memory = new SharedArrayBuffer(FIELDS * BigInt64Array.BYTES_PER_ELEMENT),
  ) {
    this.memory = memory;
    this.#fields = new BigInt64Array(memory);
    this.#clocks = clocks;
  }

  get leader(): NodeId {
    return this.#get(LEADER);
  }

  get term(): Term {
    return this.#get(TERM);
  }

  get hasPlace(): boolean {
    return this.#get(HAS_PLACE) === 1;
  }

  get compares(): boolean {
    return this.#get(COMPARES) === 1;
  }

  /** False as well when the other thread has not been heard of for too long to be sure. */
  get isLeader(): boolean {
    const { now, wall } = this.#clocks;
    return now() < this.#get(LEADS_UNTIL) && wall() < this.#get(LEADS_UNTIL_WALL);
  }

  show({ leader, term, hasPlace, compares, leadsForMs }: Sight): void {
    this.#set(COMPARES, compares ? 1 : 0);
    this.#set(LEADER, leader);
    this.#set(TERM, term);
    this.#set(HAS_PLACE, hasPlace ? 1 : 0);
    this.#set(LEADS_UNTIL, leadsForMs === 0 ? 0 : this.#clocks.now() + leadsForMs);
    this.#set(LEADS_UNTIL_WALL, leadsForMs === 0 ? 0 : this.#clocks.wall() + leadsForMs);
    Atomics.add(this.#fields, SHOWN, 1n);
  }

  /** How often the other thread has shown itself. */
  get shown(): number {
    return this.#get(SHOWN);
  }

  /** How many questions the other thread has answered. */
  get answers(): number {
    return this.#get(ANSWERS);
  }

  /** An answer is ready: wakes the thread in awaitAnswer(). */
  answered(): void {
    Atomics.add(this.#fields, ANSWERS, 1n);
    Atomics.notify(this.#fields, ANSWERS);
  }

  /** Blocks this thread until there are more answers than before, or the time is over. */
  awaitAnswer(before: number, timeoutMs: number): void {
    Atomics.wait(this.#fields, ANSWERS, BigInt(before), timeoutMs);
  }

  #get(field: number): number {
    return Number(Atomics.load(this.#fields, field));
  }

  #set(field: number, value: number): void {
    Atomics.store(this.#fields, field, BigInt(Math.floor(value)));
  }
}
