// Advances the replicated lock clock: the leader proposes how much time has elapsed, and locks expire by that clock.

import type { Clock, Timer } from '../../base/clock.ts';
import type { TimeTeller } from '../host.ts';
import { type LockTable, PASSED_MS_MAX } from './lock-table.ts';

const LOOK_MS = 200;

export class LockClock {
  /** Called at each tick, on leaders and followers. */
  ticked: () => void = () => {};
  readonly #clock: Clock;
  readonly #table: LockTable;
  #teller: TimeTeller | null = null;
  #timer: Timer | null = null;
  /** The time of the last tick, and the term in which this node was then the leader (0 if it was not). */
  #looked = { term: 0, at: 0 };

  constructor(clock: Clock, table: LockTable) {
    this.#clock = clock;
    this.#table = table;
  }

  begin(teller: TimeTeller): void {
    this.#teller = teller;
    this.wake();
  }

  /** Resumes ticking. The clock does not tick while the lock table is empty. */
  wake(): void {
    if (this.#timer === null) this.#look();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#teller = null;
  }

  #look(): void {
    this.#timer = null;
    const teller = this.#teller;
    if (teller === null || this.#table.isEmpty) return;
    this.#timer = this.#clock.after(LOOK_MS, () => this.#look());
    this.ticked();
    this.#tell(teller);
  }

  /** Proposes the elapsed time. Never retries: an entry that seems lost may be in the log, and would count twice. */
  #tell(teller: TimeTeller): void {
    const term = teller.isLeader ? teller.term : 0;
    const now = this.#clock.now();
    const { term: before, at } = this.#looked;
    this.#looked = { term, at: now };
    const ms = Math.floor(Math.min(now - at, PASSED_MS_MAX));
    if (term !== 0 && term === before)
      teller.tell({ kind: 'lock', order: { do: 'pass', term, ms } });
  }
}
