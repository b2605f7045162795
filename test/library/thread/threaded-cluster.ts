// Nodes with `thread` in virtual time. A test can block a service's event loop, or keep a worker too busy for queries.
//
// Messages between the threads are late, but in order, as on a MessagePort. Queries and the shared status overtake them,
// and a call's answer overtakes those of earlier calls that wait for the machine's disk.

import type { NodeId } from '../../../src/core/engine/raft/types.ts';
import type { OpenOptions, Surroundings } from '../../../src/library/node/open/open-node.ts';
import type { KontikiNode } from '../../../src/library/node/runtime/node.ts';
import type { Dice } from '../../support/dice.ts';
import type { FreezableClock } from '../../support/freezable-clock.ts';
import { DurableList, List, ListDisk } from '../../support/list-machines.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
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

export class Member {
  isWorkerBusy = false;
  readonly id: NodeId;
  readonly listDisk = new ListDisk();
  readonly #cluster: ThreadedCluster;

  constructor(cluster: ThreadedCluster, id: NodeId) {
    this.#cluster = cluster;
    this.id = id;
  }

  get node(): ListNode {
    return this.#cluster.node(this.id);
  }

  /** The event loop of the process's service. */
  get service(): FreezableClock {
    return this.#cluster.clockOf(this.id);
  }
}

export class ThreadedCluster extends NodeCluster<List | DurableList> {
  readonly members: Member[] = IDS.map(id => new Member(this, id));
  readonly #dice: Dice;
  readonly #isDurable: boolean;

  constructor(dice: Dice, isDurable: boolean) {
    super({ clock: stormClock() });
    this.surroundings = { random: dice.random };
    this.#dice = dice;
    this.#isDurable = isDurable;
  }

  protected override defaults(id: NodeId) {
    const { service, listDisk } = this.members[id - 1]!;
    const wait = () => new Promise<void>(resolve => service.after(this.#delayMs(), resolve));
    return { ...SETTINGS, machine: this.#isDurable ? new DurableList(listDisk, wait) : new List() };
  }

  protected override open(options: OpenOptions<List | DurableList>, surroundings: Surroundings) {
    const member = this.members[options.id - 1]!;
    const { service } = member;
    const toService = this.#port();
    const storage = { ...options.storage, machineDirectory: 'state' };
    return openInVirtualThread({ ...options, storage }, surroundings, {
      clock: this.clock,
      toWorker: this.#port(),
      toService: deliver => toService(() => service.whenAwake(deliver)),
      answersQueries: () => !member.isWorkerBusy,
    });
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
