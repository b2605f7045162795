// A machine that runs a node with a declared list of members, under a supervisor that restarts it after a removal.

import { LIBRARY_WORDING } from '../../../core/base/advice/wording.ts';
import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { openDamagedStore } from '../../../core/engine/storage/set-aside.ts';
import { openOn } from '../../../core/replica/directory-storage.ts';
import { type NoMachine, noMachine } from '../../../library/node/interfaces/no-machine.ts';
import { openNode } from '../../../library/node/open/open-node.ts';
import type { KontikiNode } from '../../../library/node/runtime/node.ts';
import type { AddressedNetwork } from '../environment/addressed-network.ts';
import { SimDisk } from '../environment/sim-disk.ts';
import { SimMachine } from '../environment/sim-machine.ts';
import type { Judge } from '../oracles/judge.ts';
import { tracked } from '../oracles/watched.ts';
import type { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import { SimClock } from '../time/sim-clock.ts';
import type { World } from '../time/world.ts';
import { plainCalendar } from '../workloads/plain-calendar.ts';

type Node = KontikiNode<NoMachine>;

interface HostParts {
  readonly world: World;
  readonly judge: Judge;
  readonly network: AddressedNetwork;
  readonly chance: Prng;
}

const RESTART_US = 3_000_000;
const SYNC_US = 2000;

export class DeclaredHost {
  readonly id: NodeId;
  /** The list of its last start; empty if it has never run. */
  list: readonly NodeId[] = [];
  /** Null until the start has resolved, and after the end. */
  node: Node | null = null;
  readonly #parts: HostParts;
  readonly #machine: SimMachine;

  constructor(id: NodeId, parts: HostParts) {
    this.id = id;
    this.#parts = parts;
    this.#machine = new SimMachine(parts.world, id);
    this.wipe();
  }

  get starts(): number {
    return this.#machine.starts;
  }

  get isReady(): boolean {
    return this.node?.health().isReady === true;
  }

  get voters(): NodeId[] {
    return (this.node?.members.list() ?? []).filter(({ votes }) => votes).map(({ id }) => id);
  }

  wipe(): void {
    this.powerOff();
    this.#machine.disk = new SimDisk(
      `node-${this.id}`,
      this.#parts.chance.substream(this.starts),
      SYNC_US,
    );
  }

  restart(list = this.list): void {
    const { world, judge } = this.#parts;
    this.powerOff();
    this.list = list;
    const process = this.#machine.powerOn();
    tracked(process, this.#open(process))
      .then(node => {
        if (!process.isDead) this.node = node;
        return node.closed;
      })
      .catch(error => {
        if (process.isDead) return;
        this.node = null;
        if (!(error instanceof KontikiError && error.code === 'REMOVED'))
          judge.fail('A-53', this.id, `the node has failed: ${messageOf(error)}`);
        world.after(RESTART_US, 'fault', null, () => process.isDead || this.restart());
      });
  }

  /** Runs code in the node's process, if it has started. Failed calls are ignored. */
  use(run: (node: Node) => Promise<unknown>): void {
    const { node } = this;
    if (node !== null) this.#machine.process!.enter(() => void run(node).catch(() => {}));
  }

  powerOff(): void {
    this.#machine.powerOff();
    this.node = null;
  }

  /** With the settings of joinCluster({ dataDir }) (library/entry/join/disk-settings.ts). */
  #open(process: Process): Promise<Node> {
    const { network, chance } = this.#parts;
    const peers = Object.fromEntries(this.list.map(id => [id, `node-${id}:1`]));
    return openNode(
      {
        id: this.id,
        peers,
        clusterId: 1,
        machine: noMachine(),
        rejoin: true,
        autoRepair: true,
        heartbeatMs: 200,
        snapshotCount: 50,
        storage: {
          openDamaged: () => openDamagedStore(this.#machine.disk),
          open: (...request) => openOn(this.#machine.disk, ...request, { segmentBytes: 65_536 }),
        },
        transport: {
          create: ({ clusterId, nodeId, address }) =>
            (this.#machine.transport = network.transportFor(process, {
              clusterId,
              nodeId,
              address,
            })),
        },
      },
      {
        clock: new SimClock(process, 0),
        random: () => chance.float(),
        createCalendar: plainCalendar,
        named: { declares: Object.values(peers), words: { ...LIBRARY_WORDING, nameOf: String } },
      },
    );
  }
}
