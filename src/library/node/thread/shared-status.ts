// The replica's status in shared memory. A node whose event loop was blocked sees the current leader at once, instead
// of the last one that it had a message about.

import { LEASE_CELL_BYTES, LeaseCell } from '../../../core/engine/driver/leases/lease-cell.ts';
import type { NodeId, Term } from '../../../core/engine/raft/types.ts';

/** Clocks that both threads read alike. */
export interface SharedClocks {
  /** Monotonic milliseconds. */
  now(): number;
  /** Milliseconds of a clock that keeps running while the machine is suspended. */
  wall(): number;
}

/** A snapshot of the replica's status. */
export interface ReplicaStatus {
  readonly leader: NodeId;
  readonly term: Term;
  readonly hasJoined: boolean;
  readonly formats?: number;
  readonly cluster?: number;
  /** No election timeout can end its leadership within this time; 0 for a node that does not lead. */
  readonly leadsForMs: number;
}

const LEADER = 0;
const TERM = 1;
const HAS_JOINED = 2;
const LEADS_UNTIL = 3;
const LEADS_UNTIL_WALL = 4;
const ANSWERS = 5;
const UPDATE_COUNT = 6;
const FORMATS = 7;
const CLUSTER = 8;
const FIELDS = 9;
const FIELDS_BYTES = FIELDS * BigInt64Array.BYTES_PER_ELEMENT;

export class SharedStatus {
  readonly memory: SharedArrayBuffer;
  readonly leaseCell: LeaseCell;
  readonly #fields: BigInt64Array;
  readonly #clocks: SharedClocks;

  /** @param memory The buffer created by the other thread. */
  constructor(
    clocks: SharedClocks,
    memory = new SharedArrayBuffer(FIELDS_BYTES + LEASE_CELL_BYTES),
  ) {
    this.memory = memory;
    this.leaseCell = new LeaseCell(clocks, memory, FIELDS_BYTES);
    this.#fields = new BigInt64Array(memory, 0, FIELDS);
    this.#clocks = clocks;
  }

  get leader(): NodeId {
    return this.#get(LEADER);
  }

  get term(): Term {
    return this.#get(TERM);
  }

  get hasJoined(): boolean {
    return this.#get(HAS_JOINED) === 1;
  }

  get formats(): number {
    return this.#get(FORMATS);
  }

  get cluster(): number {
    return this.#get(CLUSTER);
  }

  /** Also false if the other thread's last update is too old to be sure. */
  get isLeader(): boolean {
    const { now, wall } = this.#clocks;
    return now() < this.#get(LEADS_UNTIL) && wall() < this.#get(LEADS_UNTIL_WALL);
  }

  publish({ leader, term, hasJoined, formats = 0, cluster = 0, leadsForMs }: ReplicaStatus): void {
    this.#set(CLUSTER, cluster);
    this.#set(FORMATS, formats);
    this.#set(LEADER, leader);
    this.#set(TERM, term);
    this.#set(HAS_JOINED, hasJoined ? 1 : 0);
    this.#set(LEADS_UNTIL, leadsForMs === 0 ? 0 : this.#clocks.now() + leadsForMs);
    this.#set(LEADS_UNTIL_WALL, leadsForMs === 0 ? 0 : this.#clocks.wall() + leadsForMs);
    Atomics.add(this.#fields, UPDATE_COUNT, 1n);
  }

  /** The number of status updates that the other thread has published. */
  get updateCount(): number {
    return this.#get(UPDATE_COUNT);
  }

  /** The number of synchronous queries that the other thread has answered. */
  get answers(): number {
    return this.#get(ANSWERS);
  }

  /** An answer is ready: wakes the thread in awaitAnswer(). */
  answered(): void {
    Atomics.add(this.#fields, ANSWERS, 1n);
    Atomics.notify(this.#fields, ANSWERS);
  }

  /** Blocks this thread until the answer count differs from `before`, or the timeout passes. */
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
