// The schedules and their runs: replicated state next to the user's state machine, changed only by log entries. The
// leader announces which due times have passed. This table decides, identically on every node, which of them run and on
// which node.

import { jsonCodec } from '../../../core/base/json-codec.ts';
import type { NodeId, Term } from '../../../core/engine/raft/types.ts';
import type { Fence } from '../locks/lock-table.ts';
import {
  type BeginCommand,
  type DueCommand,
  type EndCommand,
  type NewWorker,
  type RegisterCommand,
  type RunFence,
  type ScheduleCommand,
  UPSERT_RESULTS,
  type WorkerCommand,
} from './commands.ts';
import * as queue from './run-queue.ts';
import { currentRun, type Definition, lockNameOf, type Run, type Schedule } from './state.ts';
import { STORED_SCHEDULES } from './stored/image.ts';
import { StoredTable } from './stored/stored-table.ts';
import {
  addToVersion,
  followVersions,
  redefine,
  removeFromVersions,
  versionAt,
} from './versions.ts';
import { Workers, type WorkersImage } from './workers.ts';

/** The table's name in a snapshot. */
export const SCHEDULES = 'schedules';
/** The name of the workers in a snapshot. */
const WORKERS = 'schedule-workers';

/** Commands for one schedule that exists. */
type ChangeCommand = Exclude<
  ScheduleCommand,
  WorkerCommand | { do: 'define' | 'register' | 'upsert' }
>;

export class ScheduleTable {
  /** Called with each schedule that a command has changed or removed; with null after a restore. */
  moved: (name: string | null, schedule?: Readonly<Schedule>) => void = () => {};
  /** Called when a worker may have to answer. */
  onWorkerAsked: () => void = () => {};
  /** Called when the list of a worker's handlers may have changed. */
  onHandlersChanged: () => void = () => {};
  /** Called with the leader's wall-clock time whenever a `due` command is applied. */
  onLeaderTime: (wall: number) => void = () => {};
  readonly #workers = new Workers();
  readonly #stored = new StoredTable(this.#workers, (name, schedule) => this.moved(name, schedule));
  /** The schedules that schedule() has registered. */
  #schedules = new Map<string, Schedule>();
  #revision = 0;

  /** A local number that changes whenever a registered schedule does, so that periodic checks can skip a table at rest. */
  get revision(): number {
    return this.#revision;
  }

  get stored(): Pick<
    StoredTable,
    'all' | 'assigned' | 'missingHandlers' | 'lacksHandler' | 'lines'
  > {
    return this.#stored;
  }

  get size(): number {
    return this.#schedules.size + this.#stored.all.size;
  }

  get isEmpty(): boolean {
    return this.size === 0;
  }

  get workers(): Readonly<
    Pick<Workers, 'get' | 'has' | 'round' | 'isInDoubt' | 'progressOf' | 'nodesFor' | 'handlers'>
  > {
    return this.#workers;
  }

  *all(): Iterable<[name: string, schedule: Readonly<Schedule>]> {
    yield* this.#schedules;
    yield* this.#stored.all;
  }

  /** The schedules that are not stored ones. */
  registered(): Iterable<[name: string, schedule: Readonly<Schedule>]> {
    return this.#schedules;
  }

  get(name: string): Readonly<Schedule> | undefined {
    return this.#schedules.get(name) ?? this.#stored.all.get(name);
  }

  /** The unfinished run that was claimed under this token, if any. */
  runUnder({ name, token }: RunFence): Readonly<Run> | undefined {
    return this.get(name)?.runs.find(run => run.token === token);
  }

  /** Whether the current run was claimed under this token, even if another node holds the lock by now. */
  wasTaken({ name, token }: RunFence): boolean {
    const [run] = this.get(name)?.runs ?? [];
    return run !== undefined && (run.token === token || run.lost.includes(token));
  }

  /** Applies a command, and returns false if it was ignored. `runNow` and `cancel` return a due time, and `upsert` a code. */
  apply(
    { term }: { readonly term: Term },
    command: ScheduleCommand,
    isHeld: (fence: Fence) => boolean,
  ): boolean | number {
    const result = this.#apply(term, command, isHeld);
    this.#stored.dispatch();
    return result;
  }

  #apply(
    term: Term,
    command: ScheduleCommand,
    isHeld: (fence: Fence) => boolean,
  ): boolean | number {
    if (!('name' in command)) return this.#applyToWorkers(term, command);
    if (command.do === 'upsert')
      return this.#schedules.has(command.name)
        ? UPSERT_RESULTS.nameTaken
        : this.#stored.upsert(command);
    const schedule = this.get(command.name);
    const isStored = schedule?.stored !== undefined;
    if (command.do === 'define') return !isStored && this.#define(command.name, command.definition);
    if (command.do === 'register') return !isStored && this.#register(command);
    if (schedule === undefined) return false;
    if (command.do === 'due' && command.term !== term) return false;
    if (command.do === 'end' && command.isLate) {
      if (!queue.endsCurrentAttempt(schedule, command))
        return queue.isRecorded(schedule.history, command);
    } else if (command.do === 'begin' || command.do === 'end') {
      if (!isHeld({ name: lockNameOf(command.name), token: command.token })) return false;
    }
    const result = this.#change(schedule, command);
    if (command.do !== 'remove') this.#changed(command.name, schedule);
    return result;
  }

  /** Stores the table among the named values that go into a snapshot, except for `stored.lines()`. */
  save(names: Map<string, Uint8Array>): void {
    if (this.#schedules.size === 0) names.delete(SCHEDULES);
    else names.set(SCHEDULES, jsonCodec.encode(this.#schedules));
    const workers = this.#workers.image();
    if (workers === null) names.delete(WORKERS);
    else names.set(WORKERS, jsonCodec.encode(workers));
  }

  load(names: ReadonlyMap<string, Uint8Array>): void {
    const decode = <T>(name: string) =>
      names.has(name) ? (jsonCodec.decode(names.get(name)!) as T) : null;
    this.#schedules = decode<Map<string, Schedule>>(SCHEDULES) ?? new Map();
    this.#stored.load(names.get(STORED_SCHEDULES), stored =>
      this.#workers.load(decode<WorkersImage>(WORKERS), [...this.#schedules.values(), ...stored]),
    );
    this.announceLoad();
  }

  /** Makes the listeners look at the whole table again. */
  announceLoad(): void {
    this.#revision += 1;
    this.moved(null);
    this.onHandlersChanged();
    this.onWorkerAsked();
  }

  #change(schedule: Schedule, command: ChangeCommand): boolean | number {
    switch (command.do) {
      case 'due':
        return this.#due(schedule, command);
      case 'begin':
        return this.#begin(schedule, command);
      case 'end':
        return this.#end(schedule, command);
      case 'unbegun':
        return queue.giveBack(schedule, command);
      case 'runNow':
        return queue.runNow(schedule, command.at);
      case 'cancel':
        return queue.cancel(schedule, command.due);
      case 'unregister':
        return this.#workers.has(command) && removeFromVersions(schedule, [command.node]);
      case 'remove':
        this.#remove(command.name, schedule);
        return true;
      case 'pause':
      case 'resume':
        return queue.pause(schedule, command.do === 'pause');
    }
  }

  #remove(name: string, schedule: Schedule): void {
    if (schedule.stored !== undefined) return this.#stored.remove(name);
    this.#workers.assign(schedule, null);
    this.#schedules.delete(name);
    this.#revision += 1;
    this.moved(name);
  }

  /** Brings the definition and the assignment up to date with the rest of the schedule. */
  #changed(name: string, schedule: Schedule): void {
    if (schedule.stored !== undefined) return this.#stored.changed(name, schedule);
    this.#revision += 1;
    followVersions(schedule);
    const run = currentRun(schedule);
    const node = schedule.assigned?.node;
    if (run === undefined) this.#workers.assign(schedule, null);
    else if (run.token === 0 && (node === undefined || versionAt(schedule, node) === undefined))
      this.#reassign(schedule, null);
    this.moved(name, schedule);
  }

  #reassign(schedule: Schedule, holder: NodeId | null): void {
    this.#workers.assign(schedule, null);
    // The next run of a stored schedule waits for its turn among those of its handler.
    if (currentRun(schedule) === undefined || schedule.stored !== undefined) return;
    this.#workers.assign(schedule, this.#workers.choose(schedule, holder));
  }

  #define(name: string, definition: Definition): boolean {
    const schedule = this.#schedules.get(name) ?? this.#create(name, definition);
    // Registered definitions take precedence. A node that has just started may not know the cluster's format yet.
    if (!schedule.versions?.length) redefine(schedule, definition);
    this.#changed(name, schedule);
    return true;
  }

  #create(name: string, definition: Definition): Schedule {
    const schedule = { definition, isPaused: false, until: null, runs: [], last: null };
    this.#schedules.set(name, schedule);
    return schedule;
  }

  #register(command: RegisterCommand): boolean {
    const { name, definition, creates, node } = command;
    if (!creates && !this.#schedules.has(name)) return false;
    const schedule = this.#schedules.get(name) ?? this.#create(name, definition);
    if (!this.#workers.has(command)) {
      removeFromVersions(schedule, [node]);
      this.#addWorker(command);
    }
    addToVersion(schedule, command);
    this.#changed(name, schedule);
    return true;
  }

  #addWorker(worker: NewWorker): void {
    // The node has restarted, and may no longer have all its functions.
    if (this.#workers.get(worker.node) !== undefined) this.#removeWorkers([worker.node]);
    this.#workers.add(worker);
  }

  #handlersChanged(): void {
    this.#stored.workersChanged();
    this.onHandlersChanged();
  }

  #applyToWorkers(term: Term, command: WorkerCommand): boolean {
    if (command.do === 'handle') {
      if (!this.#workers.has(command)) this.#addWorker(command);
      this.#workers.setHandlers(command.node, command.handlers);
      this.#handlersChanged();
      return true;
    }
    if (command.do === 'rollCall') {
      if (command.term !== term || command.round !== this.#workers.round) return false;
      this.#removeWorkers(this.#workers.callRoll());
      this.onWorkerAsked();
      return true;
    }
    if (command.do === 'present') return this.#workers.answer(command);
    if (!this.#workers.has(command)) return false;
    this.#removeWorkers([command.node]);
    return true;
  }

  #removeWorkers(nodes: readonly NodeId[]): void {
    if (nodes.length === 0) return;
    for (const node of nodes) this.#workers.remove(node);
    this.#handlersChanged();
    for (const [name, schedule] of this.#schedules) {
      if (removeFromVersions(schedule, nodes)) this.#changed(name, schedule);
    }
  }

  #due(schedule: Schedule, command: DueCommand): boolean {
    const { from, until } = command;
    if (schedule.isPaused || schedule.until !== from) return false;
    this.onLeaderTime(until);
    queue.queueDueTimes(schedule, command);
    queue.advanceRetry(schedule, until);
    return true;
  }

  #begin(schedule: Schedule, command: BeginCommand): boolean {
    if (!queue.begin(schedule, command)) return false;
    this.#workers.began(command.node);
    const assigned = schedule.assigned?.node;
    if (assigned === undefined || assigned === command.node) return true;
    if (this.#workers.missedRun(assigned)) this.onWorkerAsked();
    this.#workers.assign(schedule, command.node);
    return true;
  }

  #end(schedule: Schedule, command: EndCommand): boolean {
    if (!queue.endsCurrentAttempt(schedule, command)) return queue.hasEnded(schedule, command);
    const { node } = schedule.runs[0]!;
    queue.end(schedule, command);
    this.#reassign(schedule, command.end === 'done' ? node : null);
    return true;
  }
}
