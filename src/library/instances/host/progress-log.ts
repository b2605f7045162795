// Logs an instance's role whenever it changes, and every ten seconds what the instance is waiting for.

import type { Clock } from '../../../core/base/clock.ts';
import type { Log } from '../../../core/base/log.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { MembershipVersion } from '../../../core/members/address-book.ts';
import { roleText } from './texts.ts';

/** The state of a standby. `loading`: it is about to be served. `unserved`: its calls fail. */
export type StandbyKind = 'loading' | 'served' | 'unserved';

const REMIND_MS = 10_000;

export class ProgressLog {
  readonly #clock: Clock;
  readonly #log: Log;
  #remindAt: number;
  #role = '';
  #standby: StandbyKind | null = null;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
    this.#remindAt = clock.now() + REMIND_MS;
  }

  role(membership: MembershipVersion, id: NodeId): void {
    const text = roleText(membership, id);
    if (text !== this.#role) this.#log('info', text);
    this.#role = text;
  }

  /** A standby may be one by design, so it says that only once. */
  waiting(waitsFor: string | null, standby: StandbyKind | null): void {
    if (standby === 'served' || standby === 'unserved') {
      if (standby !== this.#standby)
        this.#log(standby === 'served' ? 'info' : 'warn', `${waitsFor}.`);
      this.#remindAt = this.#clock.now() + REMIND_MS;
    }
    this.#standby = standby;
    if (waitsFor !== null && this.#clock.now() < this.#remindAt) return;
    this.#remindAt = this.#clock.now() + REMIND_MS;
    if (waitsFor !== null)
      this.#log('warn', `this instance is waiting to join a cluster: ${waitsFor}.`);
  }
}
