// The schedules and their runs: replicated state next to the user's state machine, changed only by log entries. The
// leader announces which due times have passed. This table decides, identically on every node, which of them run and on
// which node.

import { jsonCodec } from '../../base/json-codec.ts';
import type { LogIndex, NodeId, Term } from '../../raft/types.ts';
import type { Fence } from '../locks/lock-table.ts';

export interface Definition {
  readonly cron: string;
  readonly timeZone: string;
  /**
   * The policy for due times that pass while no run can start, because there is no quorum or the previous run is still
   * going. `run-once`: run only the latest. `skip`: the same, but not if it is more than a minute late. `run-all`: run
   * each in order, up to the latest hundred.
   */
  readonly missed: 'run-once' | 'skip' | 'run-all';
  /** The policy for a run whose node crashes or is partitioned: `run-again` on another node, or `skip`. */
  readonly crashed: 'run-again' | 'skip';
}

export type RunEnd = 'done' | 'failed' | 'crashed' | 'interrupted';

export type ScheduleCommand =
  | { readonly do: 'define'; readonly name: string; readonly definition: Definition }
  | { readonly do: 'pause' | 'resume' | 'remove'; readonly name: string }
  | DueCommand
  /** Claims the next run under the lock with this token. Idempotent. */
  | (RunFence & { readonly do: 'begin'; readonly node: NodeId })
  | EndCommand
  /**
   * Gives back a run that a node claimed but never started. Valid even if the node has lost its lock, as it usually has
   * by then.
   */
  | (RunFence & { readonly do: 'unbegun' });

/** Announces due times. Ignored unless the entry is appended in `term`, by the leader that proposed it. */
interface DueCommand {
  readonly do: 'due';
  readonly name: string;
  readonly term: Term;
  /** The schedule's `until` as the leader saw it. The command is ignored if that value has changed since. */
  readonly from: number | null;
  readonly until: number;
  /** The newest due times between `from` and `until`, oldest first. */
  readonly times: readonly number[];
}

interface RunFence {
  readonly name: string;
  readonly token: LogIndex;
}

interface EndCommand extends RunFence {
  readonly do: 'end';
  /** Identifies the run: by the time this command is retried, the next run may be going under the same token. */
  readonly due: number;
  readonly end: RunEnd;
  readonly error?: string;
}

/** Times are milliseconds since 1970. */
export interface Run {
  readonly due: number;
  /** The token of the lock under which the run executes; 0 while the run waits. */
  token: LogIndex;
  node: NodeId;
  /** The number of times that the run was started. */
  attempt: number;
  /** The tokens of the attempts whose nodes crashed or lost the lock during this run. */
  lost: readonly LogIndex[];
}

export interface Schedule {
  definition: Definition;
  isPaused: boolean;
  /** Due times up to this time are handled; null until a leader first checks the schedule. */
  until: number | null;
  /** Oldest first; only the first one may run. */
  runs: Run[];
  last: LastRun | null;
}

export interface LastRun {
  readonly due: number;
  readonly end: RunEnd;
  readonly node: NodeId;
  readonly error?: string;
}

/** The most runs that a `run-all` schedule queues. Beyond that, the oldest are dropped. */
export const WAITING_MAX = 100;
/** How late a run of a `skip` schedule may still start, for example after a restart of the nodes. */
const LATE_MS = 60_000;
/** A run is abandoned after this many nodes have crashed during it, because the run may be the cause. */
const CRASHES_MAX = 3;
/** The table's name in a snapshot. */
export const SCHEDULES = 'schedules';

/** The name of the lock that keeps the runs of a schedule from overlapping. */
export function lockNameOf(name: string): string {
  return `schedules/${name}`;
}

export class ScheduleTable {
  /** Called with the name of a schedule that may have a run to execute; with null after a restore. */
  moved: (name: string | null) => void = () => {};
  /** Called with the leader's wall-clock time whenever a `due` command is applied. */
  onLeaderTime: (wall: number) => void = () => {};
  #schedules = new Map<string, Schedule>();

  get isEmpty(): boolean {
    return this.#schedules.size === 0;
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

  /** Applies a command, and returns false if it was ignored. */
  apply(
    { term }: { readonly term: Term },
    command: ScheduleCommand,
    isHeld: (fence: Fence) => boolean,
  ): boolean {
    const schedule = this.#schedules.get(command.name);
    if (command.do === 'define') return this.#define(command.name, schedule, command.definition);
    if (schedule === undefined) return false;
    if (command.do === 'due') return command.term === term && this.#due(schedule, command);
    if (command.do === 'begin' || command.do === 'end') {
      if (!isHeld({ name: lockNameOf(command.name), token: command.token })) return false;
      return command.do === 'begin' ? begin(schedule, command) : this.#end(schedule, command);
    }
    if (command.do === 'unbegun') return this.#requeue(schedule, command);
    if (command.do === 'remove') return this.#schedules.delete(command.name);
    return pause(schedule, command.do === 'pause');
  }

  /** Stores the table among the named values that go into a snapshot. */
  save(names: Map<string, Uint8Array>): void {
    if (this.isEmpty) names.delete(SCHEDULES);
    else names.set(SCHEDULES, jsonCodec.encode(this.#schedules));
  }

  load(names: ReadonlyMap<string, Uint8Array>): void {
    const saved = names.get(SCHEDULES);
    this.#schedules =
      saved === undefined ? new Map() : (jsonCodec.decode(saved) as Map<string, Schedule>);
    this.moved(null);
  }

  #define(name: string, known: Schedule | undefined, definition: Definition): boolean {
    if (known === undefined) {
      const schedule = { definition, isPaused: false, until: null, runs: [], last: null };
      this.#schedules.set(name, schedule);
    } else {
      const { cron, timeZone } = known.definition;
      // A changed schedule starts from now: its past due times are not run.
      if (cron !== definition.cron || timeZone !== definition.timeZone) known.until = null;
      known.definition = definition;
    }
    this.moved(name);
    return true;
  }

  #due(schedule: Schedule, { name, from, until, times }: DueCommand): boolean {
    if (schedule.isPaused || schedule.until !== from) return false;
    schedule.until = until;
    this.onLeaderTime(until);
    schedule.runs = applyMissedPolicy(schedule, times, until);
    if (schedule.runs.length > 0) this.moved(name);
    return true;
  }

  #end(schedule: Schedule, { name, token, due, end, error }: EndCommand): boolean {
    const [run] = schedule.runs;
    if (run?.token !== token || run.due !== due) return schedule.last?.due === due;
    // The run was aborted, so queue it again for another node.
    if (end === 'interrupted' && schedule.definition.crashed === 'run-again') run.token = 0;
    else finish(schedule, end, error);
    this.moved(name);
    return true;
  }

  /** Returns an unstarted run to the queue. Its node is alive, so the attempt does not count as a crash. */
  #requeue({ runs: [run] }: Schedule, { name, token }: RunFence): boolean {
    if (run === undefined) return false;
    run.lost = run.lost.filter(other => other !== token);
    if (run.token !== token) return true;
    run.token = 0;
    run.attempt -= 1;
    this.moved(name);
    return true;
  }
}

/** Applies the `missed` policy to the waiting runs and the new due times. A run that has started is always kept. */
function applyMissedPolicy(
  { definition, runs }: Schedule,
  times: readonly number[],
  now: number,
): Run[] {
  const begun = runs.filter(({ attempt }) => attempt > 0);
  const waiting = runs.filter(({ attempt }) => attempt === 0).concat(times.map(waitingRun));
  if (definition.missed === 'run-all') return [...begun, ...waiting.slice(-WAITING_MAX)];
  const newest = waiting.slice(-1);
  if (definition.missed === 'run-once') return [...begun, ...newest];
  return begun.length > 0 ? begun : newest.filter(({ due }) => now - due <= LATE_MS);
}

/** Whether a waiting run is too late to start. That can happen between due times, so the leader checks for it. */
export function hasLateRun({ definition, runs }: Readonly<Schedule>, now: number): boolean {
  if (definition.missed !== 'skip') return false;
  return runs.some(({ attempt, due }) => attempt === 0 && now - due > LATE_MS);
}

function waitingRun(due: number): Run {
  return { due, token: 0, node: 0, attempt: 0, lost: [] };
}

function begin(schedule: Schedule, { token, node }: RunFence & { readonly node: NodeId }): boolean {
  for (let run = schedule.runs[0]; run !== undefined; run = schedule.runs[0]) {
    if (run.token === token) return true;
    // Another node holds the lock, and the run never ended: the node that ran it was lost.
    if (run.token !== 0) run.lost = [...run.lost, run.token];
    const isOver = run.token !== 0 && schedule.definition.crashed === 'skip';
    if (!isOver && run.lost.length < CRASHES_MAX) {
      run.token = token;
      run.node = node;
      run.attempt += 1;
      return true;
    }
    finish(schedule, 'crashed');
  }
  return false;
}

function finish(schedule: Schedule, end: RunEnd, error?: string): void {
  const { due, node } = schedule.runs.shift()!;
  schedule.last = { due, end, node, ...(error === undefined ? {} : { error }) };
}

/** Pauses or resumes a schedule. Due times during the pause are skipped. */
function pause(schedule: Schedule, isPaused: boolean): boolean {
  if (schedule.isPaused === isPaused) return true;
  schedule.isPaused = isPaused;
  schedule.until = null;
  schedule.runs = schedule.runs.filter(({ attempt }) => attempt > 0);
  return true;
}
