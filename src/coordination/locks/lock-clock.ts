// A leader's part in locks: it writes into the log how much time has passed. Claims end by that time.

import type { Clock, Timer } from '../../base/clock.ts';
import type { TimeTeller } from '../host.ts';
import { type LockTable, PASSED_MS_MAX } from './lock-table.ts';

const LOOK_MS = 200;

export class LockClock {
  /** Called at each look, on leaders and followers. */
  ticked: () => void = () => {};
  readonly #clock: Clock;
  readonly #table: LockTable;
  #teller: TimeTeller | null = null;
  #timer: Timer | null = null;
  /** When this node, as the leader of a term, looked at its clock last. */
  #looked = { term: 0, at: 0 };

  constructor(clock: Clock, table: LockTable) {
    this.#clock = clock;
    this.#table = table;
  }

  begin(teller: TimeTeller): void {
    this.#teller = teller;
    this.wake();
  }

  /** The clock sleeps while the table has no claims. */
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

  /** An entry that seems lost is not repeated: it may be in the log, and its time must not pass twice. */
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
