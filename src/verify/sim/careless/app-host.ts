// A machine that runs one node of the careless application, under a supervisor that restarts it.

import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { openOn } from '../../../core/replica/directory-storage.ts';
import { openNode } from '../../../library/node/open/open-node.ts';
import type { AddressedNetwork } from '../environment/addressed-network.ts';
import { SimDisk } from '../environment/sim-disk.ts';
import { SimMachine } from '../environment/sim-machine.ts';
import type { Judge } from '../oracles/judge.ts';
import { tracked } from '../oracles/watched.ts';
import { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import { SimClock } from '../time/sim-clock.ts';
import type { World } from '../time/world.ts';
import { DurableJournal } from '../workloads/durable-journal.ts';
import { Journal } from '../workloads/journal.ts';
import { plainCalendar } from '../workloads/plain-calendar.ts';
import type { AnyJournal, Node } from '../workloads/task.ts';
import type { MachineCell } from '../workloads/workload.ts';
import { asRelease, type Release } from './program.ts';

const RESTART_US = 3_000_000;
const SYNC_US = 2000;

export interface AppParts {
  readonly world: World;
  readonly seed: number;
  readonly judge: Judge;
  readonly network: AddressedNetwork;
  readonly isDurable: boolean;
  readonly options: { readonly peers: Record<number, string> } & Record<
    'compareMs' | 'snapshotCount' | 'trailingEntries',
    number
  >;
  readonly parents: Map<number, number>;
}

export class AppHost {
  readonly id: NodeId;
  release: Release = { fee: 0, answer: 0, wording: 0 };
  /** Null until the start has resolved, and after the end. */
  node: Node | null = null;
  journal!: AnyJournal;
  /** It has stopped for a result, and needs a repair or an empty disk. */
  isOutvoted = false;
  /** The hashes of the states that it has set aside. */
  readonly aside: number[] = [];
  readonly #parts: AppParts;
  readonly #chance: Prng;
  #cell!: MachineCell;
  readonly #machine: SimMachine;

  constructor(id: NodeId, parts: AppParts) {
    this.id = id;
    this.#parts = parts;
    this.#machine = new SimMachine(parts.world, id);
    this.#chance = Prng.stream(parts.seed, 'application', id);
    this.wipe();
  }

  get starts(): number {
    return this.#machine.starts;
  }

  get isReady(): boolean {
    return this.node?.health().isReady === true;
  }

  get isDown(): boolean {
    return this.#machine.process === null;
  }

  wipe(): void {
    this.crash();
    this.#machine.disk = new SimDisk(
      `node-${this.id}`,
      this.#chance.substream(this.starts),
      SYNC_US,
    );
    this.#cell = { bytes: null };
  }

  start(): void {
    if (this.#machine.process !== null) return;
    this.isOutvoted = false;
    const process = this.#machine.powerOn();
    tracked(process, this.#open(process))
      .then(node => {
        if (!process.isDead) this.node = node;
        return node.closed;
      })
      .then(
        () => process.isDead || this.crash(),
        error => process.isDead || this.#failed(error),
      );
  }

  /** Runs code in the node's process, if it has started. */
  use(run: (node: Node) => unknown): void {
    const { node } = this;
    if (node !== null) this.#machine.process!.enter(() => void run(node));
  }

  close(): void {
    if (this.node === null) this.crash();
    this.use(node => tracked(this.#machine.process!, node.close()));
  }

  crash(): void {
    this.#machine.powerOff();
    this.node = null;
  }

  #failed(error: unknown): void {
    const { judge, world } = this.#parts;
    const code = error instanceof KontikiError ? error.code : null;
    this.crash();
    judge.mark(`stopped.${code}`);
    if (code === 'NON_DETERMINISTIC_APPLY' || code === 'STORAGE_LOST') this.isOutvoted = true;
    else if (
      this.release.bug === 'cannotApply' &&
      (code === 'MACHINE_FAILED' || code === 'VERSION_AHEAD')
    )
      world.after(RESTART_US, 'fault', null, () => this.start());
    else judge.fail('A-53', this.id, `the node has failed: ${messageOf(error)}`);
  }

  #open(process: Process): Promise<Node> {
    const { network, isDurable, options, parents, judge } = this.#parts;
    const id = this.id;
    const chance = this.#chance;
    const clock = new SimClock(process, 0);
    const watch = { applied() {}, restored() {} };
    const disk = { cell: this.#cell, process, clock, chance };
    const journal = isDurable ? new DurableJournal(id, watch, disk) : new Journal(id, watch);
    this.journal = asRelease(journal, this.release, chance, parents);
    return openNode<AnyJournal>(
      {
        ...options,
        id,
        machine: this.journal,
        rejoin: true,
        heartbeatMs: 200,
        storage: {
          open: (...request) => openOn(this.#machine.disk, ...request, { segmentBytes: 65_536 }),
          machineDirectory: 'db',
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
        clock,
        random: () => chance.float(),
        createCalendar: plainCalendar,
        sideFiles: () => ({
          setAside: async capture => {
            this.aside.push(journal.place.hash);
            for await (const _ of await capture()) process.stir();
            judge.mark('setAside');
            return 'replaced';
          },
        }),
      },
    );
  }
}
