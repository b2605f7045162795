// The part of the schedule table that upsert() fills.
//
// Nodes work only on runs that are assigned, and each handler has a bounded number of those. The other due runs wait
// here, oldest first, so the cost of a command does not depend on the backlog. All indexes are derived from the schedules.

import { assert } from '../../../../core/engine/raft/assert.ts';
import { UPSERT_RESULTS, type UpsertCommand } from '../commands.ts';
import { currentRun, type Schedule } from '../state.ts';
import { TimeQueue } from '../time-queue.ts';
import type { Workers } from '../workers.ts';
import { decodeStored, encodeStored, initialState } from './image.ts';
import { FAILED_MAX, HANDLER_RUNS_MAX, STORED_MAX, sizeOf, TOTAL_BYTES_MAX } from './limits.ts';
import { isOneOff, NOT_QUEUED, oneOffEnd } from './one-off.ts';

/** The schedules of one handler that have a current run. */
interface Backlog {
  readonly assigned: Set<string>;
  readonly waiting: TimeQueue;
}

type Moved = (name: string, schedule?: Schedule) => void;

export class StoredTable {
  readonly #workers: Workers;
  readonly #moved: Moved;
  readonly #schedules = new Map<string, Schedule>();
  readonly #backlogs = new Map<string, Backlog>();
  readonly #failed = new TimeQueue();
  #bytes = 0;

  constructor(workers: Workers, moved: Moved) {
    this.#workers = workers;
    this.#moved = moved;
  }

  get all(): ReadonlyMap<string, Schedule> {
    return this.#schedules;
  }

  /** The names of the schedules whose runs are assigned, in no particular order. */
  assigned(): string[] {
    return [...this.#backlogs.values()].flatMap(({ assigned }) => [...assigned]);
  }

  /** The handlers that have a due run and no node. */
  missingHandlers(): string[] {
    return [...this.#backlogs.keys()].filter(handler => this.lacksHandler(handler));
  }

  lacksHandler(handler: string): boolean {
    return this.#backlogs.has(handler) && !this.#workers.handlers.has(handler);
  }

  /** Null if there are no schedules. */
  lines(): Iterable<string> | null {
    return this.#schedules.size === 0 ? null : encodeStored(this.#schedules);
  }

  /** @param loadWorkers May drop assignments, so it comes before the indexes are built. */
  load(image: Uint8Array | undefined, loadWorkers: (schedules: Iterable<Schedule>) => void): void {
    for (const collection of [this.#schedules, this.#backlogs, this.#failed]) collection.clear();
    this.#bytes = 0;
    for (const [name, schedule] of image ? decodeStored(image) : [])
      this.#schedules.set(name, schedule);
    loadWorkers(this.#schedules.values());
    for (const [name, schedule] of this.#schedules) {
      this.#bytes += sizeOf(name, schedule);
      this.#index(name, schedule);
    }
  }

  /** Returns one of UPSERT_RESULTS. */
  upsert(command: UpsertCommand): number {
    const { name, definition, stored } = command;
    const known = this.#schedules.get(name);
    if (known === undefined && this.#schedules.size >= STORED_MAX) return UPSERT_RESULTS.tooMany;
    const bytes = this.#bytes + sizeOf(name, command) - (known ? sizeOf(name, known) : 0);
    if (bytes > TOTAL_BYTES_MAX) return UPSERT_RESULTS.tooLarge;
    this.#bytes = bytes;
    const schedule = known ?? initialState(definition, stored);
    if (schedule.stored!.handler !== stored.handler) this.#withdraw(name, schedule);
    const before = known?.definition;
    if (before?.cron !== definition.cron || before.timeZone !== definition.timeZone) {
      schedule.until = isOneOff(definition.cron) ? NOT_QUEUED : null;
      schedule.runs = schedule.runs.filter(run => run.token !== 0 || run.isManual === true);
    }
    schedule.definition = definition;
    schedule.stored = stored;
    this.#schedules.set(name, schedule);
    this.changed(name, schedule);
    return UPSERT_RESULTS.stored;
  }

  remove(name: string): void {
    const schedule = this.#schedules.get(name)!;
    this.#withdraw(name, schedule);
    this.#bytes -= sizeOf(name, schedule);
    assert(this.#bytes >= 0, 'each stored schedule was counted');
    this.#schedules.delete(name);
    this.#moved(name);
  }

  /** Brings the assignment and the indexes up to date with the rest of the schedule. */
  changed(name: string, schedule: Schedule): void {
    if (oneOffEnd(schedule) === 'finished') return this.remove(name);
    if (!this.#keepsAssignment(schedule)) this.#workers.assign(schedule, null);
    this.#unindex(name, schedule);
    this.#index(name, schedule);
    this.#moved(name, schedule);
    if (this.#failed.size > FAILED_MAX) this.remove(this.#failed.shift());
  }

  /** Takes back the unstarted runs of nodes that no longer have their handler. */
  workersChanged(): void {
    for (const name of this.assigned()) {
      const schedule = this.#schedules.get(name)!;
      if (!this.#keepsAssignment(schedule)) this.changed(name, schedule);
    }
  }

  /** Assigns waiting runs while their handlers have room. Called after every command. */
  dispatch(): void {
    for (const [handler, nodes] of this.#workers.handlers) {
      const backlog = this.#backlogs.get(handler);
      if (backlog === undefined) continue;
      const present = nodes.filter(node => !this.#workers.get(node)!.isAway);
      while (
        backlog.waiting.size > 0 &&
        backlog.assigned.size < HANDLER_RUNS_MAX * present.length
      ) {
        const name = backlog.waiting.shift();
        const schedule = this.#schedules.get(name)!;
        this.#workers.assign(schedule, this.#workers.choose(schedule, null));
        backlog.assigned.add(name);
        this.#moved(name, schedule);
      }
    }
  }

  #keepsAssignment(schedule: Schedule): boolean {
    const run = currentRun(schedule);
    if (run === undefined || !schedule.assigned) return false;
    return run.token !== 0 || this.#workers.nodesFor(schedule).includes(schedule.assigned.node);
  }

  #withdraw(name: string, schedule: Schedule): void {
    this.#workers.assign(schedule, null);
    this.#unindex(name, schedule);
  }

  #index(name: string, schedule: Schedule): void {
    if (oneOffEnd(schedule) === 'failed') this.#failed.set(name, schedule.last?.due ?? 0);
    const run = currentRun(schedule);
    if (run === undefined) return;
    const { handler } = schedule.stored!;
    const backlog = this.#backlogs.get(handler) ?? {
      assigned: new Set(),
      waiting: new TimeQueue(),
    };
    this.#backlogs.set(handler, backlog);
    if (schedule.assigned) backlog.assigned.add(name);
    else backlog.waiting.set(name, run.due);
  }

  #unindex(name: string, { stored }: Schedule): void {
    this.#failed.delete(name);
    const backlog = this.#backlogs.get(stored!.handler);
    if (backlog === undefined) return;
    backlog.assigned.delete(name);
    backlog.waiting.delete(name);
    if (backlog.assigned.size + backlog.waiting.size === 0) this.#backlogs.delete(stored!.handler);
  }
}
