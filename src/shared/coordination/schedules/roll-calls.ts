// The leader's check of the workers (workers.ts): it proposes roll calls for as long as a crashed worker would matter.

import type { LeaderProposer } from '../host.ts';
import type { LockTable } from '../locks/lock-table.ts';
import type { ScheduleTable } from './schedule-table.ts';
import { type LastRun, lockNameOf, type Schedule } from './state.ts';

const ROLL_CALL_MS = 5000;
/** A node that leads again continues its interval, or frequent elections would put off every roll call. */
const AFTER_ELECTION_MS = 1000;

export class RollCalls {
  readonly #table: ScheduleTable;
  readonly #locks: LockTable;
  /** The term and round that this leader has seen since `at`. */
  #seen = { term: 0, round: 0, at: 0 };
  /** The schedules that had a waiting run at the previous check, each with its last run at that time. */
  #waiting = new Map<string, LastRun | null>();
  /** The table's revision at which no registered schedule needed attention. */
  #calmRevision = -1;

  constructor(table: ScheduleTable, locks: LockTable) {
    this.#locks = locks;
    this.#table = table;
  }

  /** Called periodically on the leader, with its monotonic time. */
  check(leader: LeaderProposer, now: number): void {
    const { term } = leader;
    const { round } = this.#table.workers;
    // Workers get the whole interval to answer, counted from when this node first saw the roll call as the leader.
    const isSame = round === this.#seen.round && this.#seen.term !== 0;
    if (isSame && term !== this.#seen.term)
      this.#seen = {
        term,
        round,
        at: Math.max(this.#seen.at, now - ROLL_CALL_MS + AFTER_ELECTION_MS),
      };
    if (isSame && now - this.#seen.at < ROLL_CALL_MS) return;
    this.#seen = { term, round, at: now };
    if (isSame && this.#isNeeded())
      leader.propose({ kind: 'schedule', order: { do: 'rollCall', term, round } });
  }

  /** Needed while definitions compete, or runs are not taken. Without workers, it never is. */
  #isNeeded(): boolean {
    const before = this.#waiting;
    this.#waiting = new Map();
    const table = this.#table;
    let isNeeded = table.workers.isInDoubt;
    const check = (name: string, schedule: Readonly<Schedule>) => {
      const { versions = [], runs, last } = schedule;
      const waits =
        runs.some(run => run.token === 0 && run.retry === undefined) ||
        this.#hasLostRun(name, schedule);
      if (waits) this.#waiting.set(name, last);
      isNeeded ||= versions.length > 1 || (waits && before.get(name) === last);
    };
    for (const [name, schedule] of this.#calmRevision === table.revision ? [] : table.registered())
      if (schedule.versions?.length) check(name, schedule);
    if (!isNeeded && this.#waiting.size === 0) this.#calmRevision = table.revision;
    for (const name of table.stored.assigned()) check(name, table.get(name)!);
    return isNeeded;
  }

  /** Whether a stored run has lost its lock while its handler has nodes. A one-off job has no later run to reveal a crash. */
  #hasLostRun(name: string, schedule: Readonly<Schedule>): boolean {
    if (schedule.stored === undefined) return false;
    const isHeld = this.#locks.isHeldBy({ name: lockNameOf(name), token: schedule.runs[0]!.token });
    return !isHeld && this.#table.workers.nodesFor(schedule).length > 0;
  }
}
