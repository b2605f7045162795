// Lock and schedule tables built from committed entries, in the replica's thread. The state machine lags while the
// service's event loop is blocked, but a leader must still advance the replicated clock and announce due runs.

import type { Entry, LogId, LogIndex } from '../../../core/engine/raft/types.ts';
import { LockClock } from '../../../shared/coordination/locks/lock-clock.ts';
import { LockTable } from '../../../shared/coordination/locks/lock-table.ts';
import { applyScheduleCommand } from '../../../shared/coordination/schedules/combined-commands.ts';
import {
  type DueParts,
  DueTimeAnnouncer,
} from '../../../shared/coordination/schedules/due-times.ts';
import { ScheduleTable } from '../../../shared/coordination/schedules/schedule-table.ts';
import { type LeaderDriver, leaderProposer } from '../calls/typed-driver.ts';
import { internalCommandOf } from '../formats/envelope.ts';
import type { Names } from './calls.ts';

export class CommittedTables {
  readonly #locks = new LockTable();
  readonly #schedules = new ScheduleTable();
  readonly #time: LockClock;
  readonly #dueTimes: DueTimeAnnouncer;
  #committed: LogIndex = 0;

  constructor(parts: Omit<DueParts, 'table' | 'lockTable'>) {
    this.#time = new LockClock(parts.clock, this.#locks);
    this.#locks.moved = () => this.#time.wake();
    this.#dueTimes = new DueTimeAnnouncer({
      ...parts,
      table: this.#schedules,
      lockTable: this.#locks,
    });
    this.#schedules.moved = name => this.#dueTimes.scanSoon(name);
  }

  begin(driver: LeaderDriver): void {
    this.#time.begin(leaderProposer(driver));
    this.#dueTimes.begin(leaderProposer(driver));
  }

  committed(entries: readonly Entry[]): void {
    for (const entry of entries) this.#apply(entry);
  }

  /** Loads the tables from a snapshot, then reapplies the later committed entries from the log. */
  restored(last: LogId, names: Names, entryAt: (index: LogIndex) => Entry | undefined): void {
    const newest = this.#committed;
    this.#committed = last.index;
    this.#locks.load(names);
    this.#schedules.load(names);
    for (let index = last.index + 1; index <= newest; index++) {
      const entry = entryAt(index);
      if (entry !== undefined) this.#apply(entry);
    }
  }

  stop(): void {
    this.#time.stop();
    this.#dueTimes.stop();
  }

  #apply(entry: Entry): void {
    this.#committed = entry.index;
    const note = entry.kind === 'command' ? internalCommandOf(entry.data) : null;
    if (note?.kind === 'lock') this.#locks.apply(entry, note.order);
    if (note?.kind !== 'schedule') return;
    applyScheduleCommand({ locks: this.#locks, schedules: this.#schedules }, entry, note.order);
  }
}
