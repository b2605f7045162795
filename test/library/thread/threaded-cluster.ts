// Nodes with `thread` in virtual time. A test can block a service's event loop, or keep a worker too busy for queries.
//
// Messages between the threads are late, but in order, as on a MessagePort. Queries and the shared status overtake them,
// and a call's answer overtakes those of earlier calls that wait for the machine's disk.

import type { Clock } from '../../../src/core/base/clock.ts';
import type { NodeId } from '../../../src/core/raft/types.ts';
import { storageOn } from '../../../src/core/replica/system-storage.ts';
import { memoryTransport } from '../../../src/core/replica/system-transport.ts';
import { MemoryDisk } from '../../../src/core/storage/memory/disk.ts';
import { MemoryNetwork } from '../../../src/core/transport/memory.ts';
import type { KontikiNode } from '../../../src/library/node/runtime/node.ts';
import { systemCalendar } from '../../../src/shared/coordination/system-calendar.ts';
import type { Dice } from '../../support/dice.ts';
import { DurableList, List, ListDisk } from '../../support/list-machines.ts';
import { stormClock } from '../../support/storm-seeds.ts';
import { openInVirtualThread } from '../../support/virtual-thread.ts';

export type ListNode = KontikiNode<List | DurableList>;

export const IDS = [1, 2, 3];
export const ELECTION_MS = 250;
const SETTINGS = {
  heartbeatMs: 50,
  electionMs: ELECTION_MS,
  requestTimeoutMs: 1000,
  snapshotCount: 10,
  trailingEntries: 2,
};

/** The event loop of one process's service. */
export class Service implements Clock {
  isWorkerBusy = false;
  readonly #clock: Clock;
  /** The callbacks that wait for the end of a block; null while the service runs. */
  #missed: (() => void)[] | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isBlocked(): boolean {
    return this.#missed !== null;
  }

  now = (): number => this.#clock.now();

  endOfTurn = (run: () => void): void => this.#clock.endOfTurn(() => this.run(run));

  after = (delayMs: number, fire: () => void) => {
    let isCancelled = false;
    const timer = this.#clock.after(delayMs, () => this.run(() => isCancelled || fire()));
    return {
      cancel() {
        isCancelled = true;
        timer.cancel();
      },
    };
  };

  run(callback: () => void): void {
    if (this.#missed === null) callback();
    else this.#missed.push(callback);
  }

  block(): void {
    this.#missed ??= [];
  }

  resume(): void {
    const missed = this.#missed ?? [];
    this.#missed = null;
    for (const callback of missed) callback();
  }
}

export interface Member {
  readonly id: NodeId;
  readonly disk: MemoryDisk;
  readonly listDisk: ListDisk;
  node: ListNode;
  service: Service;
}

export class ThreadedCluster {
  readonly clock = stormClock();
  readonly network = new MemoryNetwork({
    schedule: run => void this.clock.after(1, run),
    now: () => this.clock.now(),
  });
  readonly members = IDS.map(
    id => ({ id, disk: new MemoryDisk(), listDisk: new ListDisk() }) as Member,
  );
  readonly errors: string[] = [];
  readonly #dice: Dice;
  readonly #isDurable: boolean;

  constructor(dice: Dice, isDurable: boolean) {
    this.#dice = dice;
    this.#isDurable = isDurable;
  }

  async start(member: Member): Promise<void> {
    const { clock } = this;
    const { id, disk, listDisk } = member;
    const service = new Service(clock);
    const wait = () => new Promise<void>(resolve => service.after(this.#delayMs(), resolve));
    const toService = this.#port();
    const opening = openInVirtualThread<List | DurableList>(
      {
        ...SETTINGS,
        id,
        peers: Object.fromEntries(IDS.map(peer => [peer, `host-${peer}:1`])),
        storage: { ...storageOn(disk), machineDirectory: 'state' },
        transport: memoryTransport(this.network),
        machine: this.#isDurable ? new DurableList(listDisk, wait) : new List(),
        logger: { error: text => void this.errors.push(`${id}: ${text}`) },
      },
      { clock: service, random: this.#dice.random, createCalendar: systemCalendar },
      {
        clock,
        toWorker: this.#port(),
        toService: deliver => toService(() => service.run(deliver)),
        answersQueries: () => !service.isWorkerBusy,
      },
    );
    Object.assign(member, { node: await this.run(opening), service });
  }

  async leader(): Promise<Member> {
    await this.clock.until(() => this.members.some(({ node }) => node.isLeader));
    return this.members.find(({ node }) => node.isLeader)!;
  }

  /** Lets time pass until the promise settles. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = () => (isSettled = true);
    promise.then(settled, settled);
    await this.clock.until(() => isSettled);
    return promise;
  }

  /** One direction between two threads. Each timer delivers the oldest message. */
  #port(): (deliver: () => void) => void {
    const messages: (() => void)[] = [];
    return deliver => {
      messages.push(deliver);
      this.clock.after(this.#delayMs(), () => messages.shift()!());
    };
  }

  #delayMs(): number {
    return this.#dice.chance(0.1) ? this.#dice.between(1, 25) : 0;
  }
}
