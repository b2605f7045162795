// Reports the schedules that no running node has a function for, as happens when a release drops or renames a job.

import { type Timer, wallOf } from '../../base/clock.ts';
import type { DueParts } from './due-times.ts';
import type { Schedule } from './state.ts';

export interface OrphanParts extends DueParts {
  readonly warn: (text: string) => void;
  isLeader(): boolean;
  isUpgraded(): boolean;
}

/** A schedule is reported when two checks in a row find no function, so that a restart of the nodes is not. */
const CHECK_MS = 30_000;

export class Orphans {
  readonly #parts: OrphanParts;
  /** The schedules without a function at the last check. */
  #found = new Map<string, 'suspected' | 'confirmed' | 'logged'>();
  #timer: Timer | null = null;
  #isStopped = false;

  constructor(parts: OrphanParts) {
    this.#parts = parts;
  }

  get alarms(): string[] {
    const isOrphan = (name: string) => lacksFunction(this.#parts.table.get(name));
    return [...this.#found].flatMap(([name, state]) =>
      state !== 'suspected' && isOrphan(name) ? [messageFor(name)] : [],
    );
  }

  /** Keeps checking for as long as there are schedules. */
  watch(): void {
    if (this.#timer !== null || this.#isStopped || this.#parts.table.isEmpty) return;
    this.#timer = this.#parts.clock.after(CHECK_MS, () => this.#check());
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #check(): void {
    const { table, warn } = this.#parts;
    const before = this.#found;
    this.#found = new Map();
    for (const [name, schedule] of this.#parts.isUpgraded() ? table.all() : []) {
      if (!lacksFunction(schedule) || !this.#hasWorkLeft(schedule)) continue;
      const state = before.get(name);
      if (state === undefined) this.#found.set(name, 'suspected');
      else if (state === 'logged' || this.#parts.isLeader()) this.#found.set(name, 'logged');
      else this.#found.set(name, 'confirmed');
      if (state !== 'logged' && this.#found.get(name) === 'logged') warn(messageFor(name));
    }
    this.#timer = null;
    this.watch();
  }

  /** False for a one-off schedule that is done. */
  #hasWorkLeft({ runs, definition: { cron, timeZone } }: Readonly<Schedule>): boolean {
    const { clock, createCalendar } = this.#parts;
    try {
      return runs.length > 0 || createCalendar(cron, timeZone).next(wallOf(clock)) !== null;
    } catch {
      // A newer release has stored an expression that this one can't parse.
      return true;
    }
  }
}

function lacksFunction(schedule: Readonly<Schedule> | undefined): boolean {
  return schedule !== undefined && !schedule.isPaused && !schedule.versions?.length;
}

function messageFor(name: string): string {
  return `no running node has a function for the schedule ${JSON.stringify(name)}, so it does not run. Start a node that registers it, or delete it with schedules.remove().`;
}
