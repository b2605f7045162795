// The part of a node that has its locks, elections and scheduled jobs.

import type { KontikiError } from '../../../core/base/errors.ts';
import type { AbsentPeers } from '../../../core/engine/driver/driver-types.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Propose } from '../../../shared/coordination/host.ts';
import { Locks } from '../../../shared/coordination/locks/log-locks.ts';
import type { CreateCalendar } from '../../../shared/coordination/schedules/calendar.ts';
import { Schedules } from '../../../shared/coordination/schedules/log-schedules.ts';
import { leaderProposer } from '../calls/typed-driver.ts';
import type { Channel } from '../observed/meter.ts';
import { ScheduleMeter } from '../observed/schedule-meter.ts';
import { ApplicationPort } from './application-port.ts';
import type { NodePart, PartInputs } from './part.ts';

export interface CoordinationSettings {
  /** False if the replica itself, while it leads, proposes the commands that advance the replicated clock. */
  readonly advancesClock: boolean;
  readonly createCalendar: CreateCalendar;
  /** Returns the diagnostics channel with this name. */
  readonly channel: (name: string) => Channel;
  readonly scheduledRunsMax: number | null;
  readonly runJobs: boolean;
  readonly drainMs: number | undefined;
}

interface Inputs extends PartInputs, CoordinationSettings {
  readonly propose: Propose;
  /** Runs the query once the local locks and schedules are up to date. */
  read<R>(query: () => R): Promise<R>;
  nameOf(node: NodeId): string;
}

/** Keeps locks and schedules from advancing the replicated clock when the replica does that itself. */
const FOLLOWER = { isLeader: false, term: 0, propose() {} };

export class Coordination implements NodePart {
  readonly locks: Locks;
  readonly schedules: Schedules;
  readonly scheduleMeter: ScheduleMeter;
  readonly applicationPort: ApplicationPort;
  readonly #inputs: Inputs;

  constructor(inputs: Inputs) {
    this.#inputs = inputs;
    const { id, name, machine, replica, propose, nameOf } = inputs;
    const instance = replica.kind === 'instance' ? replica : undefined;
    this.applicationPort = new ApplicationPort(machine.locks, propose, node =>
      node === id ? name : nameOf(node),
    );
    this.locks = new Locks({
      ...inputs,
      table: machine.locks,
      host: () => name,
      delay: replica.kind === 'disk' ? undefined : replica.lockDelay.bind(replica),
      isUncontested: lock => this.applicationPort.isUncontested(lock),
    });
    this.scheduleMeter = new ScheduleMeter(inputs, machine.schedules);
    this.schedules = new Schedules({
      ...inputs,
      table: machine.schedules,
      locks: this.locks,
      lockTable: machine.locks,
      observer: this.scheduleMeter,
      isStoreDown: instance?.isStoreDown.bind(instance),
      isLeader: () => replica.driver.isLeader,
    });
  }

  begin(): void {
    const { advancesClock, replica } = this.#inputs;
    const leader = advancesClock ? leaderProposer(replica.driver) : FOLLOWER;
    this.locks.begin(leader);
    this.schedules.begin(leader);
  }

  leaderChanged(leader: NodeId): void {
    this.schedules.leaderChanged(leader !== 0 && leader !== this.#inputs.replica.driver.id);
  }

  presenceChanged(absent: AbsentPeers): void {
    this.applicationPort.absent = absent;
  }

  displaced(why: string, keepsLocks: boolean): void {
    this.locks.forfeit(why, keepsLocks);
    this.schedules.redefineAll();
  }

  /** @param refusal The reason why the node has left service; null when it returns. */
  serviceChanged(refusal: string | null): void {
    if (refusal === null) {
      this.#inputs.log('info', 'this node serves calls again');
      return this.schedules.redefineAll();
    }
    this.#inputs.warn(`this node still votes, but serves no calls, because ${refusal}.`);
    this.locks.forfeit('its node is out of service');
  }

  stop(error: KontikiError | null): void {
    this.schedules.stop();
    this.locks.stop(error);
  }

  async endElections(): Promise<void> {
    if (!this.locks.drain.hasBegun) return;
    await this.schedules.drain();
    this.locks.drain.endElections();
  }

  async finishLockDrain(): Promise<void> {
    if (!this.locks.drain.hasBegun) return;
    await this.schedules.drain();
    await this.locks.drain.finish();
  }
}
