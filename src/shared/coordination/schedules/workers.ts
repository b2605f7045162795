// The workers of the schedule table: the processes that have registered functions, and the runs assigned to each. This
// is replicated state.
//
// Workers send no heartbeats, so that an idle cluster writes nothing. While it matters whether they are alive, the
// leader proposes roll calls (roll-calls.ts), and a worker that misses several is removed.

import { assert } from '../../../core/engine/raft/assert.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { NewWorker, WorkerId } from './commands.ts';
import type { Schedule } from './state.ts';

export interface Worker {
  readonly session: number;
  readonly host: string;
  readonly runsMax: number | null;
  /** The roll calls since the worker's last answer. */
  unanswered: number;
  /** The worker has left an assigned run to another node. It gets no more runs until it answers. */
  isAway: boolean;
  /** The handlers for stored schedules. */
  handlers?: readonly string[];
}

export interface WorkersImage {
  readonly round: number;
  readonly hasNewcomer: boolean;
  readonly workers: Map<NodeId, Worker>;
}

/** A worker is removed by the roll call that follows this many unanswered ones. */
const UNANSWERED_MAX = 3;
/** The holder of a schedule's lock keeps its backlog unless it has this many times the runs of another worker. */
const HOLDER_LOAD_FACTOR = 1.25;

export class Workers {
  /** The number of roll calls so far. */
  round = 0;
  /** A worker has joined since the last roll call. It may replace one that has crashed. */
  #hasNewcomer = false;
  #workers = new Map<NodeId, Worker>();
  /** The number of schedules assigned to each node. Derived from the schedules. */
  readonly #loads = new Map<NodeId, number>();
  /** The nodes that have each handler. Derived from the workers, and in their order. */
  readonly #handlers = new Map<string, NodeId[]>();

  /** The number of runs that each worker was seen to begin. Local to this copy of the table: no command depends on it. */
  readonly #begun = new Map<NodeId, number>();

  /** A number that changes whenever the worker begins a run. */
  progressOf(node: NodeId): number {
    return this.#begun.get(node) ?? 0;
  }

  began(node: NodeId): void {
    if (this.#workers.has(node)) this.#begun.set(node, this.progressOf(node) + 1);
  }

  get(node: NodeId): Readonly<Worker> | undefined {
    return this.#workers.get(node);
  }

  has({ node, session }: WorkerId): boolean {
    return this.#workers.get(node)?.session === session;
  }

  get handlers(): ReadonlyMap<string, readonly NodeId[]> {
    return this.#handlers;
  }

  /** The nodes that have the schedule's function or handler. */
  nodesFor({ stored, versions = [] }: Readonly<Schedule>): readonly NodeId[] {
    if (stored === undefined) return versions.flatMap(({ nodes }) => nodes);
    return this.#handlers.get(stored.handler) ?? [];
  }

  setHandlers(node: NodeId, handlers: readonly string[]): void {
    this.#workers.get(node)!.handlers = handlers;
    this.#indexHandlers();
  }

  /** Whether some worker may have crashed. */
  get isInDoubt(): boolean {
    if (this.#hasNewcomer && this.#workers.size > 1) return true;
    return [...this.#workers.values()].some(owesAnswer);
  }

  add({ node, session, host, runsMax }: NewWorker): void {
    this.#workers.set(node, { session, host, runsMax, unanswered: 0, isAway: false });
    this.#hasNewcomer = true;
  }

  remove(node: NodeId): void {
    this.#workers.delete(node);
    this.#begun.delete(node);
    this.#indexHandlers();
  }

  answer(id: WorkerId): boolean {
    if (!this.has(id)) return false;
    Object.assign(this.#workers.get(id.node)!, { unanswered: 0, isAway: false });
    return true;
  }

  /** Starts a roll call. Returns the workers that have missed too many. */
  callRoll(): NodeId[] {
    this.round += 1;
    this.#hasNewcomer = false;
    for (const worker of this.#workers.values()) worker.unanswered += 1;
    return [...this.#workers].flatMap(([node, { unanswered }]) =>
      unanswered > UNANSWERED_MAX ? [node] : [],
    );
  }

  /** Notes that another node took a run of this worker. Returns whether the worker is newly asked to answer. */
  missedRun(node: NodeId): boolean {
    const worker = this.#workers.get(node);
    // A worker at its limit leaves runs to others on purpose.
    if (worker === undefined || worker.isAway || this.#roomAt(node) < 0) return false;
    worker.isAway = true;
    return true;
  }

  /** Assigns the schedule's first run to a node, or to none. */
  assign(schedule: Schedule, node: NodeId | null): void {
    if (schedule.assigned) this.#count(schedule.assigned.node, -1);
    if (node !== null) this.#count(node, 1);
    if (node !== null || schedule.assigned) schedule.assigned = node === null ? null : { node };
  }

  /**
   * Chooses the worker with the fewest runs among those that have the function; equal ones take turns. Returns null if
   * there is none.
   *
   * @param holder The node that holds the schedule's lock. It is preferred, because a handover costs two log entries.
   */
  choose(schedule: Schedule, holder: NodeId | null): NodeId | null {
    const { last, runs } = schedule;
    const all = this.nodesFor(schedule);
    const present = all.filter(node => node === holder || !this.get(node)!.isAway);
    const free = present.filter(node => this.#roomAt(node) > 0);
    const nodes = free.length > 0 ? free : present;
    const least = Math.min(...nodes.map(node => this.#loadOf(node)));
    const mayStay = holder !== null && nodes.includes(holder);
    if (mayStay && this.#loadOf(holder) <= HOLDER_LOAD_FACTOR * least + 1) return holder;
    const next = nodes.indexOf(runs[0]?.node || (last?.node ?? 0)) + 1;
    const inTurn = [...nodes.slice(next), ...nodes.slice(0, next)];
    return inTurn.find(node => this.#loadOf(node) === least) ?? null;
  }

  /** Null if no worker has ever registered. */
  image(): WorkersImage | null {
    if (this.#workers.size === 0 && this.round === 0 && !this.#hasNewcomer) return null;
    return { round: this.round, hasNewcomer: this.#hasNewcomer, workers: this.#workers };
  }

  load(image: WorkersImage | null, schedules: Iterable<Schedule>): void {
    this.round = image?.round ?? 0;
    this.#hasNewcomer = image?.hasNewcomer ?? false;
    this.#workers = image?.workers ?? new Map();
    this.#loads.clear();
    this.#begun.clear();
    this.#indexHandlers();
    for (const schedule of schedules) {
      // A backup restores the schedules without the workers of the old cluster.
      if (image === null && schedule.versions !== undefined) schedule.versions = [];
      if (image === null && schedule.assigned) schedule.assigned = null;
      if (schedule.assigned) this.#count(schedule.assigned.node, 1);
    }
  }

  #indexHandlers(): void {
    this.#handlers.clear();
    for (const [node, { handlers = [] }] of this.#workers)
      for (const name of handlers)
        this.#handlers.set(name, [...(this.#handlers.get(name) ?? []), node]);
  }

  #loadOf(node: NodeId): number {
    return this.#loads.get(node) ?? 0;
  }

  #roomAt(node: NodeId): number {
    return (this.get(node)?.runsMax ?? Number.POSITIVE_INFINITY) - this.#loadOf(node);
  }

  #count(node: NodeId, change: number): void {
    const load = this.#loadOf(node) + change;
    assert(load >= 0, 'each assigned run was counted');
    if (load === 0) this.#loads.delete(node);
    else this.#loads.set(node, load);
  }
}

export function owesAnswer({ unanswered, isAway }: Readonly<Worker>): boolean {
  return unanswered > 0 || isAway;
}
