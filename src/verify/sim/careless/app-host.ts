// A machine that runs one node of the careless application, under a supervisor that restarts it.

import { KontikiError, messageOf } from '../../../core/base/errors.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import type { Transport } from '../../../core/engine/wire/transport.ts';
import { openOn } from '../../../core/replica/directory-storage.ts';
import { openNode } from '../../../library/node/open/open-node.ts';
import type { AddressedNetwork } from '../environment/addressed-network.ts';
import { SimDisk } from '../environment/sim-disk.ts';
import type { Judge } from '../oracles/judge.ts';
import { tracked } from '../oracles/watched.ts';
import { Prng } from '../time/prng.ts';
import { Process } from '../time/process.ts';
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
  starts = 0;
  /** The hashes of the states that it has set aside. */
  readonly aside: number[] = [];
  readonly #parts: AppParts;
  readonly #chance: Prng;
  #disk!: SimDisk;
  #cell!: MachineCell;
  #process: Process | null = null;
  #transport: Transport | null = null;

  constructor(id: NodeId, parts: AppParts) {
    this.id = id;
    this.#parts = parts;
    this.#chance = Prng.stream(parts.seed, 'application', id);
    this.wipe();
  }

  get isReady(): boolean {
    return this.node?.health().isReady === true;
  }

  get isDown(): boolean {
    return this.#process === null;
  }

  wipe(): void {
    this.crash();
    this.#disk = new SimDisk(`node-${this.id}`, this.#chance.substream(this.starts), SYNC_US);
    this.#cell = { bytes: null };
  }

  start(): void {
    if (this.#process !== null) return;
    const process = new Process(this.#parts.world, this.id, 0);
    // Any event may settle a promise of the node.
    process.requests = 1;
    this.#process = process;
    this.starts += 1;
    this.isOutvoted = false;
    this.#disk.attach(process);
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
    if (node !== null) this.#process!.enter(() => void run(node));
  }

  close(): void {
    if (this.node === null) this.crash();
    this.use(node => tracked(this.#process!, node.close()));
  }

  crash(): void {
    if (this.#process === null) return;
    this.#process.die();
    void this.#transport?.close();
    this.#disk.release('lost');
    this.#process = this.node = null;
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
          open: (...request) => openOn(this.#disk, ...request, { segmentBytes: 65_536 }),
          machineDirectory: 'db',
        },
        transport: {
          create: ({ clusterId, nodeId, address }) =>
            (this.#transport = network.transportFor(process, { clusterId, nodeId, address })),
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
