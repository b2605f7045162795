// The distributed cron jobs of one embedded node, stored in its cluster's log.

import { invalid } from '../../base/check-options.ts';
import { pause, wallOf } from '../../base/clock.ts';
import { KontikiError, messageOf, stoppedError } from '../../base/errors.ts';
import { mapPaced, Pace, Turnstile } from '../../base/pace.ts';
import type { NodeId } from '../../raft/types.ts';
import type { LeaderProposer, Propose } from '../host.ts';
import { withLock } from '../locks/election.ts';
import { TTL_MS } from '../locks/lock.ts';
import type { Locks } from '../locks/log-locks.ts';
import {
  parseDefinition,
  type ScheduledRun,
  type ScheduleHandle,
  type ScheduleOptions,
} from './definition.ts';
import { CALENDARS_PER_TURN, type DueParts, DueTimeAnnouncer } from './due-times.ts';
import { type RunParts, runNext } from './run.ts';
import {
  type Definition,
  lockNameOf,
  type RunEnd,
  type Schedule,
  type ScheduleCommand,
} from './schedule-table.ts';

export interface ScheduleInfo extends Definition {
  readonly name: string;
  readonly isPaused: boolean;
  /** The next due time; null while the schedule is paused. */
  readonly next: Date | null;
  readonly running: { readonly due: Date; readonly node: NodeId; readonly attempt: number } | null;
  /** Due times that have passed and are still to be run. */
  readonly waiting: number;
  readonly last: {
    readonly due: Date;
    readonly node: NodeId;
    readonly end: RunEnd;
    /** The error that the function threw. */
    readonly error?: string;
  } | null;
}

/** Manages schedules. Each call applies to the whole cluster, whichever node it is made on. */
export interface ScheduleControl {
  list(): Promise<ScheduleInfo[]>;
  /** Pauses the schedule. Due times during the pause are skipped; a run in progress continues. */
  pause(name: string): Promise<void>;
  resume(name: string): Promise<void>;
  /** Removes the schedule, until a node starts whose code still registers it. */
  remove(name: string): Promise<void>;
}

interface SchedulesParts extends DueParts {
  readonly id: NodeId;
  readonly locks: Locks;
  readonly propose: Propose;
  /** Gets the errors of functions whose schedule has no `onError`. */
  readonly failed: (text: string) => void;
  read<R>(query: () => R): Promise<R>;
}

interface Registration {
  readonly name: string;
  readonly definition: Definition;
  readonly ttlMs: number;
  readonly run: RunParts;
  readonly stop: AbortController;
  /** Settles when this node has stopped serving the schedule; null while there is nothing to run. */
  serving: Promise<void> | null;
}

const PROPOSE_TIMEOUT_MS = 5000;
const RETRY_MS = 500;
/** Warn if the leader's clock is ahead by this much. Synchronized clocks differ by far less. */
const CLOCK_SKEW_WARN_MS = 5000;
const SKEW_WARN_INTERVAL_MS = 600_000;
/** Limits how many runs advance per turn of the event loop: one batch of applied entries may wake a thousand. */
const STEPS_PER_TURN = 32;

export class Schedules {
  readonly control: ScheduleControl = {
    list: () => this.#list(),
    pause: name => this.#change('pause', name),
    resume: name => this.#change('resume', name),
    remove: name => this.#change('remove', name),
  };
  readonly #parts: SchedulesParts;
  readonly #dueTimes: DueTimeAnnouncer;
  readonly #registrations = new Map<string, Registration>();
  readonly #steps: Turnstile;
  #isStopped = false;
  #comparedAt = Number.NEGATIVE_INFINITY;

  constructor(parts: SchedulesParts) {
    this.#parts = parts;
    this.#dueTimes = new DueTimeAnnouncer(parts);
    this.#steps = new Turnstile(parts.clock, STEPS_PER_TURN);
    parts.table.moved = name => this.#tableChanged(name);
    parts.table.onLeaderTime = wall => this.#compareClocks(wall);
  }

  begin(leader: LeaderProposer): void {
    this.#dueTimes.begin(leader);
  }

  stop(): void {
    this.#isStopped = true;
    this.#dueTimes.stop();
  }

  /** Registers a schedule. Throws a KontikiError for invalid options; the definition is proposed in the background. */
  add(
    name: string,
    options: ScheduleOptions,
    work: (run: ScheduledRun) => unknown,
  ): ScheduleHandle {
    const { ttlMs = TTL_MS, onError } = options ?? {};
    const definition = parseDefinition(name, options, this.#parts);
    if (typeof work !== 'function') throw invalid('a schedule needs a function to run.');
    if (this.#registrations.has(name)) {
      throw invalid(`the schedule ${JSON.stringify(name)} is already registered on this node.`);
    }
    const { id: node, clock, table, log, failed: warn } = this.#parts;
    const failed = onError ?? ((error: unknown, { key }: ScheduledRun) => this.#failed(key, error));
    const propose: RunParts['propose'] = (what, timeoutMs) =>
      this.#propose(what, timeoutMs).finally(() => this.#steps.pass());
    const run = { name, node, clock, table, work, log, failed, warn, propose };
    const added = { name, definition, ttlMs, run, stop: new AbortController(), serving: null };
    this.#registrations.set(name, added);
    void this.#define(added, null);
    const stop = () => this.#remove(added);
    return { name, stop, [Symbol.asyncDispose]: stop };
  }

  /** Defines the schedules again in the instance's next cluster, if it lacks them. Removed schedules stay removed. */
  redefineAll(): void {
    for (const work of this.#registrations.values()) {
      const known = this.#parts.table.get(work.name);
      if (known !== undefined) void this.#define(work, { isPaused: known.isPaused });
    }
  }

  async #list(): Promise<ScheduleInfo[]> {
    const { table, clock, read } = this.#parts;
    const all = await read(() =>
      [...table.all()].map(([name, schedule]) => infoOf(name, schedule)),
    );
    return mapPaced(all, new Pace(clock, CALENDARS_PER_TURN), info => this.#withNext(info));
  }

  async #change(what: 'pause' | 'resume' | 'remove', name: string): Promise<void> {
    if (await this.#propose({ do: what, name }, PROPOSE_TIMEOUT_MS)) return;
    throw invalid(`there is no schedule ${JSON.stringify(name)}. Use list() to see the schedules.`);
  }

  /** Proposes the definition, and retries until it is committed: the cluster may not have bootstrapped yet. */
  async #define(work: Registration, carried: { readonly isPaused: boolean } | null): Promise<void> {
    const { name, stop } = work;
    const { table, read } = this.#parts;
    let isNeeded = carried === null;
    while (!stop.signal.aborted && !this.#isStopped) {
      try {
        isNeeded ||= await read(() => table.get(name) === undefined);
        if (isNeeded) await this.#proposeDefinition(work, carried?.isPaused ?? false);
        return this.#serve(work);
      } catch (error) {
        if (error instanceof KontikiError && error.code === 'TOO_LARGE') {
          return this.#failed(name, error);
        }
        await pause(this.#parts.clock, RETRY_MS);
      }
    }
  }

  /** Proposes `define` and `pause` together, so that a paused schedule can't become due between them. */
  #proposeDefinition({ name, definition }: Registration, isPaused: boolean): Promise<unknown> {
    const defined = this.#propose({ do: 'define', name, definition }, PROPOSE_TIMEOUT_MS);
    if (!isPaused) return defined;
    return Promise.all([defined, this.#propose({ do: 'pause', name }, PROPOSE_TIMEOUT_MS)]);
  }

  async #remove(work: Registration): Promise<void> {
    work.stop.abort(stoppedError('not-applied'));
    await work.serving;
    if (this.#registrations.get(work.name) === work) this.#registrations.delete(work.name);
  }

  /**
   * Warns if the leader's clock is ahead. A clock that is behind can't be told apart from old entries being replayed.
   */
  #compareClocks(wall: number): void {
    const { clock, log } = this.#parts;
    const aheadMs = wall - wallOf(clock);
    if (aheadMs < CLOCK_SKEW_WARN_MS || clock.now() < this.#comparedAt + SKEW_WARN_INTERVAL_MS)
      return;
    this.#comparedAt = clock.now();
    log(
      'warn',
      `the leader's clock is ${Math.round(aheadMs / 1000)} s ahead of this node's. Schedules follow the leader's clock, so they run early now, or late after a leader change. Synchronize the clocks.`,
    );
  }

  #tableChanged(name: string | null): void {
    if (name === null) for (const work of this.#registrations.values()) this.#serve(work);
    else if (this.#registrations.has(name)) this.#serve(this.#registrations.get(name)!);
    this.#dueTimes.scanSoon();
  }

  #serve(work: Registration): void {
    if (work.serving !== null || !this.#hasWork(work)) return;
    const end = () => {
      work.serving = null;
      this.#serve(work);
    };
    work.serving = this.#lockAndRun(work).then(end);
  }

  #hasWork({ name, stop }: Registration): boolean {
    if (this.#isStopped || this.#parts.locks.isClosed || stop.signal.aborted) return false;
    return (this.#parts.table.get(name)?.runs.length ?? 0) > 0;
  }

  /** Waits for the schedule's lock, then executes its runs. Every node with the function waits, for quick failover. */
  async #lockAndRun(work: Registration): Promise<void> {
    const { name, ttlMs, stop, run } = work;
    const options = { ttlMs, waitMs: Number.POSITIVE_INFINITY, signal: stop.signal };
    try {
      await this.#steps.pass();
      const lock = await this.#parts.locks.lock(lockNameOf(name), options);
      await this.#steps.pass();
      await withLock(lock, stop.signal, async held => {
        while (this.#hasWork(work) && (await runNext(run, held, ttlMs)));
      });
    } catch {
      // The node was closed or has failed, or the schedule was stopped in this process.
    }
    // Pause, so that a run which can't be claimed does not cause a busy loop.
    if (this.#hasWork(work)) await pause(this.#parts.clock, RETRY_MS);
  }

  #propose(order: ScheduleCommand, timeoutMs: number): Promise<boolean> {
    return this.#parts.propose({ kind: 'schedule', order }, { timeoutMs });
  }

  #failed(what: string, error: unknown): void {
    this.#parts.failed(`the run ${what} failed: ${messageOf(error)}`);
  }

  #withNext(info: ScheduleInfo): ScheduleInfo {
    const { clock, createCalendar } = this.#parts;
    const next = info.isPaused
      ? null
      : createCalendar(info.cron, info.timeZone).next(wallOf(clock));
    return next === null ? info : { ...info, next: new Date(next) };
  }
}

function infoOf(
  name: string,
  { definition, isPaused, runs, last }: Readonly<Schedule>,
): ScheduleInfo {
  const { due = 0, node = 0, attempt = 0, token = 0 } = runs[0] ?? {};
  return {
    name,
    ...definition,
    isPaused,
    next: null,
    running: token === 0 ? null : { due: new Date(due), node, attempt },
    waiting: runs.length - (token === 0 ? 0 : 1),
    last: last === null ? null : { ...last, due: new Date(last.due) },
  };
}
