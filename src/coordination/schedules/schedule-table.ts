// The schedules and their runs: replicated state next to the user's state machine, changed only by log entries. The
// leader announces which due times have passed. This table decides, identically on every node, which of them run and on
// which node.

import { jsonCodec } from '../../base/json-codec.ts';
import type { NodeId, Term } from '../../raft/types.ts';
import type { Fence } from '../locks/lock-table.ts';
import type {
  BeginCommand,
  DueCommand,
  EndCommand,
  RegisterCommand,
  RunFence,
  ScheduleCommand,
  WorkerCommand,
} from './commands.ts';
import * as queue from './run-queue.ts';
import { currentRun, type Definition, lockNameOf, type Run, type Schedule } from './state.ts';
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
type ChangeCommand = Exclude<ScheduleCommand, WorkerCommand | { do: 'define' | 'register' }>;

export class ScheduleTable {
  /** Called with each schedule that a command has changed; with null after a restore. */
  moved: (name: string | null, schedule?: Readonly<Schedule>) => void = () => {};
  /** Called when a worker may have to answer. */
  onWorkerAsked: () => void = () => {};
  /** Called with the leader's wall-clock time whenever a `due` command is applied. */
  onLeaderTime: (wall: number) => void = () => {};
  readonly #workers = new Workers();
  #schedules = new Map<string, Schedule>();

  get isEmpty(): boolean {
    return this.#schedules.size === 0;
  }

  get workers(): Readonly<Pick<Workers, 'get' | 'has' | 'round' | 'isInDoubt' | 'progressOf'>> {
    return this.#workers;
  }

  all(): Iterable<[name: string, schedule: Readonly<Schedule>]> {
    return this.#schedules;
  }

  get(name: string): Readonly<Schedule> | undefined {
    return this.#schedules.get(name);
  }

  /** The unfinished run that was claimed under this token, if any. */
  runUnder({ name, token }: RunFence): Readonly<Run> | undefined {
    return this.#schedules.get(name)?.runs.find(run => run.token === token);
  }

  /** Whether the current run was claimed under this token, even if another node holds the lock by now. */
  wasTaken({ name, token }: RunFence): boolean {
    const [run] = this.#schedules.get(name)?.runs ?? [];
    return run !== undefined && (run.token === token || run.lost.includes(token));
  }

  /** Applies a command, and returns false if it was ignored. `runNow` and `cancel` return a due time. */
  apply(
    { term }: { readonly term: Term },
    command: ScheduleCommand,
    isHeld: (fence: Fence) => boolean,
  ): boolean | number {
    if (!('name' in command)) return this.#applyToWorkers(term, command);
    if (command.do === 'define') return this.#define(command.name, command.definition);
    if (command.do === 'register') return this.#register(command);
    const schedule = this.#schedules.get(command.name);
    if (schedule === undefined) return false;
    if (command.do === 'due' && command.term !== term) return false;
    if (command.do === 'begin' || command.do === 'end') {
      if (!isHeld({ name: lockNameOf(command.name), token: command.token })) return false;
    }
    const result = this.#change(schedule, command);
    if (command.do !== 'remove') this.#changed(command.name, schedule);
    return result;
  }

  /** Stores the table among the named values that go into a snapshot. */
  save(names: Map<string, Uint8Array>): void {
    if (this.isEmpty) names.delete(SCHEDULES);
    else names.set(SCHEDULES, jsonCodec.encode(this.#schedules));
    const workers = this.#workers.image();
    if (workers === null) names.delete(WORKERS);
    else names.set(WORKERS, jsonCodec.encode(workers));
  }

  load(names: ReadonlyMap<string, Uint8Array>): void {
    const decode = <T>(name: string) =>
      names.has(name) ? (jsonCodec.decode(names.get(name)!) as T) : null;
    this.#schedules = decode<Map<string, Schedule>>(SCHEDULES) ?? new Map();
    this.#workers.load(decode<WorkersImage>(WORKERS), this.#schedules.values());
    this.moved(null);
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
        this.#workers.assign(schedule, null);
        return this.#schedules.delete(command.name);
      case 'pause':
      case 'resume':
        return queue.pause(schedule, command.do === 'pause');
    }
  }

  /** Brings the definition and the assignment up to date with the rest of the schedule. */
  #changed(name: string, schedule: Schedule): void {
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
    if (currentRun(schedule) === undefined) return;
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
      // The node has restarted, and may no longer have all its functions.
      removeFromVersions(schedule, [node]);
      if (this.#workers.get(node) !== undefined) this.#removeWorkers([node]);
      this.#workers.add(command);
    }
    addToVersion(schedule, command);
    this.#changed(name, schedule);
    return true;
  }

  #applyToWorkers(term: Term, command: WorkerCommand): boolean {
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
    for (const [name, schedule] of this.#schedules) {
      if (removeFromVersions(schedule, nodes)) this.#changed(name, schedule);
    }
  }

  #due(schedule: Schedule, command: DueCommand): boolean {
    const { from, until } = command;
    if (schedule.isPaused || schedule.until !== from) return false;
    schedule.until = until;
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
