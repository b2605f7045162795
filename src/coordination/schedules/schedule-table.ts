// What runs at set times, and how far that has come: replicated state beside the user's machine, changed by
// log entries alone. The leader tells which due times have passed; which of them are run, and by whom, is
// decided here, the same on every node.

import { jsonCodec } from '../../base/json-codec.ts';
import type { LogIndex, NodeId, Term } from '../../raft/types.ts';
import type { Fence } from '../locks/lock-table.ts';

export interface Definition {
  readonly cron: string;
  readonly timeZone: string;
  /**
   * What becomes of due times that come while no run can begin: no majority of the nodes is there, or the run
   * before is not over. `run-once`: one run for all of them, the newest. `skip`: none, if the newest is more
   * than a minute late. `run-all`: each is run, in order, the newest hundred.
   */
  readonly missed: 'run-once' | 'skip' | 'run-all';
  /** What becomes of a run whose node dies or loses touch: `run-again` on another one, or `skip`. */
  readonly crashed: 'run-again' | 'skip';
}

export type RunEnd = 'done' | 'failed' | 'crashed' | 'interrupted';

export type ScheduleOrder =
  | { readonly do: 'define'; readonly name: string; readonly definition: Definition }
  | { readonly do: 'pause' | 'resume' | 'remove'; readonly name: string }
  | DueOrder
  /** Takes the next run, under the lock with this token. Counts once, however often it is repeated. */
  | (Held & { readonly do: 'begin'; readonly node: NodeId })
  | EndOrder
  /**
   * Said by a node that took a run and never began it. Counts also when its lock is lost, as it
   * mostly is then.
   */
  | (Held & { readonly do: 'unbegun' });

/** What a leader says is due; it counts only as long as that leader is the one that appends. */
interface DueOrder {
  readonly do: 'due';
  readonly name: string;
  readonly term: Term;
  /** Up to where the leader knew the due times to be seen to; the order counts only if that still holds. */
  readonly from: number | null;
  readonly until: number;
  /** The newest due times between `from` and `until`, oldest first. */
  readonly times: readonly number[];
}

interface Held {
  readonly name: string;
  readonly token: LogIndex;
}

interface EndOrder extends Held {
  readonly do: 'end';
  /** The next run may be under the same token when this order comes once more. */
  readonly due: number;
  readonly end: RunEnd;
  readonly error?: string;
}

/** Times are milliseconds since 1970. */
export interface Run {
  readonly due: number;
  /** The token of the lock under which it runs; 0 while it waits. */
  token: LogIndex;
  node: NodeId;
  /** How often it has begun. */
  attempt: number;
  /** Under which tokens it was taken by nodes that were lost with it. */
  lost: readonly LogIndex[];
}

export interface Schedule {
  definition: Definition;
  isPaused: boolean;
  /** Due times up to here are handled; null until a leader first looks at the schedule. */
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

/** Runs of a `run-all` schedule that may wait; later ones are left out. */
export const WAITING_MAX = 100;
/** A due time of a `skip` schedule is run this late at the most: as after a restart of the nodes. */
const LATE_MS = 60_000;
/** A run during which so many nodes have died is given up: it may be what kills them. */
const LOST_MAX = 3;
const NAME = 'schedules';

/** The runs of a schedule have a lock: there are never two at a time. */
export function lockOf(name: string): string {
  return `schedules/${name}`;
}

export class ScheduleTable {
  /** Called when a schedule may have something to run; with null after a new state. */
  moved: (name: string | null) => void = () => {};
  /** Called with the time by the leader's clock, when it tells what is due. */
  told: (wall: number) => void = () => {};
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

  /** The run that was taken under this token, as long as it is not over. */
  runUnder({ name, token }: Held): Readonly<Run> | undefined {
    return this.#schedules.get(name)?.runs.find(run => run.token === token);
  }

  /** Whether a run was taken under this token, also when another node holds the lock by now. */
  wasTaken({ name, token }: Held): boolean {
    const [run] = this.#schedules.get(name)?.runs ?? [];
    return run !== undefined && (run.token === token || run.lost.includes(token));
  }

  /** Whether the order counted. */
  apply(
    { term }: { readonly term: Term },
    order: ScheduleOrder,
    isHeld: (fence: Fence) => boolean,
  ): boolean {
    const schedule = this.#schedules.get(order.name);
    if (order.do === 'define') return this.#define(order.name, schedule, order.definition);
    if (schedule === undefined) return false;
    if (order.do === 'due') return order.term === term && this.#due(schedule, order);
    if (order.do === 'begin' || order.do === 'end') {
      if (!isHeld({ name: lockOf(order.name), token: order.token })) return false;
      return order.do === 'begin' ? begin(schedule, order) : this.#end(schedule, order);
    }
    if (order.do === 'unbegun') return this.#giveBack(schedule, order);
    if (order.do === 'remove') return this.#schedules.delete(order.name);
    return pause(schedule, order.do === 'pause');
  }

  /** Into the bookkeeping that goes into a snapshot. */
  save(names: Map<string, Uint8Array>): void {
    if (this.isEmpty) names.delete(NAME);
    else names.set(NAME, jsonCodec.encode(this.#schedules));
  }

  load(names: ReadonlyMap<string, Uint8Array>): void {
    const saved = names.get(NAME);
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
      // Times of the new calendar that have passed already were never promised.
      if (cron !== definition.cron || timeZone !== definition.timeZone) known.until = null;
      known.definition = definition;
    }
    this.moved(name);
    return true;
  }

  #due(schedule: Schedule, { name, from, until, times }: DueOrder): boolean {
    if (schedule.isPaused || schedule.until !== from) return false;
    schedule.until = until;
    this.told(until);
    schedule.runs = chosen(schedule, times, until);
    if (schedule.runs.length > 0) this.moved(name);
    return true;
  }

  #end(schedule: Schedule, { name, token, due, end, error }: EndOrder): boolean {
    const [run] = schedule.runs;
    if (run?.token !== token || run.due !== due) return schedule.last?.due === due;
    // The run was told to stop: the next node goes on with it.
    if (end === 'interrupted' && schedule.definition.crashed === 'run-again') run.token = 0;
    else finish(schedule, end, error);
    this.moved(name);
    return true;
  }

  /** The node that took the run lives, so it does not count as lost with it. */
  #giveBack({ runs: [run] }: Schedule, { name, token }: Held): boolean {
    if (run === undefined) return false;
    run.lost = run.lost.filter(other => other !== token);
    if (run.token !== token) return true;
    run.token = 0;
    run.attempt -= 1;
    this.moved(name);
    return true;
  }
}

/** A run that has begun once stays, on whichever node it goes on. */
function chosen({ definition, runs }: Schedule, times: readonly number[], now: number): Run[] {
  const begun = runs.filter(({ attempt }) => attempt > 0);
  const waiting = runs.filter(({ attempt }) => attempt === 0).concat(times.map(waitingRun));
  if (definition.missed === 'run-all') return [...begun, ...waiting.slice(-WAITING_MAX)];
  const newest = waiting.slice(-1);
  if (definition.missed === 'run-once') return [...begun, ...newest];
  return begun.length > 0 ? begun : newest.filter(({ due }) => now - due <= LATE_MS);
}

/** Whether a run has waited too long. No due time need come for that, so the leader has to look. */
export function hasLateRun({ definition, runs }: Readonly<Schedule>, now: number): boolean {
  if (definition.missed !== 'skip') return false;
  return runs.some(({ attempt, due }) => attempt === 0 && now - due > LATE_MS);
}

function waitingRun(due: number): Run {
  return { due, token: 0, node: 0, attempt: 0, lost: [] };
}

function begin(schedule: Schedule, { token, node }: Held & { readonly node: NodeId }): boolean {
  for (let run = schedule.runs[0]; run !== undefined; run = schedule.runs[0]) {
    if (run.token === token) return true;
    // Another node holds the lock, and the run never ended: the node that ran it was lost.
    if (run.token !== 0) run.lost = [...run.lost, run.token];
    const isOver = run.token !== 0 && schedule.definition.crashed === 'skip';
    if (!isOver && run.lost.length < LOST_MAX) {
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

/** Due times that pass during a pause are left out. */
function pause(schedule: Schedule, isPaused: boolean): boolean {
  if (schedule.isPaused === isPaused) return true;
  schedule.isPaused = isPaused;
  schedule.until = null;
  schedule.runs = schedule.runs.filter(({ attempt }) => attempt > 0);
  return true;
}
