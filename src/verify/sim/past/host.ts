// A machine whose disk is copied and restored. It runs the production driver and log, with a state that lists every
// applied command.

import { randomId } from '../../../core/base/clock.ts';
import type { KontikiError } from '../../../core/base/errors.ts';
import { Driver } from '../../../core/engine/driver/driver.ts';
import { type DriverEvents, IGNORING_SINK } from '../../../core/engine/driver/driver-types.ts';
import { startError } from '../../../core/engine/driver/errors.ts';
import { Raft } from '../../../core/engine/raft/raft.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { NodeId } from '../../../core/engine/raft/types.ts';
import { openLogStore } from '../../../core/engine/storage/open.ts';
import { CLUSTER_ID } from '../cluster/launch.ts';
import { settingsOf } from '../cluster/traits.ts';
import { SimDisk } from '../environment/sim-disk.ts';
import { SimMachine } from '../environment/sim-machine.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import { tracked } from '../oracles/watched.ts';
import { Prng } from '../time/prng.ts';
import type { Process } from '../time/process.ts';
import { SimClock } from '../time/sim-clock.ts';
import type { World } from '../time/world.ts';
import type { Plan } from '../types.ts';
import { APPEND, encodeRegisterCommand, RegisterMachine } from '../workloads/register-machine.ts';
import type { MachineCell } from '../workloads/workload.ts';
import type { DivergenceChecker } from './divergence-checker.ts';

export interface HostParts {
  readonly world: World;
  readonly seed: number;
  readonly plan: Plan;
  readonly network: SimNetwork;
  readonly watch: DivergenceChecker;
  readonly counts: Record<'acknowledged' | 'restarts' | 'snapshotsInstalled', number>;
  readonly onTrace: (event: TraceEvent) => void;
}

const KEY = 0;

export class Host {
  readonly id: NodeId;
  readonly disk: SimDisk;
  readonly cell: MachineCell | null;
  /** It has stopped by itself, or refused to start. */
  hasRefused = false;
  readonly #parts: HostParts;
  readonly #chance: Prng;
  readonly #machine: SimMachine;
  #node: { readonly driver: Driver; readonly machine: RegisterMachine } | null = null;
  #history = '';

  constructor(id: NodeId, parts: HostParts) {
    const { seed, plan } = parts;
    this.id = id;
    this.#parts = parts;
    this.#machine = new SimMachine(parts.world, id);
    this.#chance = Prng.stream(seed, 'host', id);
    this.disk = new SimDisk(`node-${id}`, Prng.stream(seed, 'disk', id), plan.syncMs * 1000);
    this.#machine.disk = this.disk;
    this.cell = plan.durableMachine ? { bytes: null } : null;
  }

  start(): void {
    const { plan, counts } = this.#parts;
    this.hasRefused = false;
    counts.restarts += 1;
    const process = this.#machine.powerOn(plan.turnUs);
    tracked(process, this.#boot(process)).catch(error => {
      if (!process.isDead) this.#refuse(startError(error));
    });
  }

  powerOff(): void {
    this.#node?.driver.kill();
    this.#machine.powerOff();
    this.#node = null;
  }

  write(operation: number): void {
    const command = { kind: APPEND, operation, key: KEY, value: operation, from: 0 } as const;
    const { applied } = this.#parts.watch;
    const sink = {
      ...IGNORING_SINK,
      applied: () => void (this.#parts.counts.acknowledged += 1),
      failed: (error: KontikiError) => applied.failed(operation, error),
    };
    this.#machine.process?.enter(() =>
      this.#node?.driver.propose(encodeRegisterCommand(command), sink),
    );
  }

  read(): void {
    const driver = this.#node?.driver;
    if (driver === undefined) return;
    const ready = () => this.#parts.watch.read(this.id, driver.term, this.#readHistory());
    this.#machine.process?.enter(() => driver.read({ ready, failed() {} }));
  }

  async #boot(process: Process): Promise<void> {
    const { plan, network } = this.#parts;
    const { snapshotCount, requestTimeoutMs, tickMs } = plan;
    const identity = { clusterId: CLUSTER_ID, nodeId: this.id };
    const store = await openLogStore({ disk: this.disk, identity, options: plan });
    const { applied } = this.#parts.watch;
    // States are not compared, because that assumes a single history.
    const table = { state() {}, command: applied.command.bind(applied) };
    const machine = new RegisterMachine(process, table, this.cell);
    const random = () => this.#chance.float();
    const voters = Array.from({ length: plan.nodes }, (_, i) => i + 1);
    const transport = network.transport(process);
    this.#machine.transport = transport;
    const driver = new Driver({
      store,
      machine,
      tickMs,
      transport,
      clock: new SimClock(process, 0),
      raft: { ...settingsOf(plan), id: this.id, random },
      initialConfig: { voters, outgoing: [], learners: [], learnersNext: [] },
      limits: { snapshotCount, requestTimeoutMs },
      events: this.#events(),
      createCore: (...state) => this.#watched(new Raft(...state)),
    });
    await driver.start();
    driver.useMark(randomId(random));
    this.#node = { driver, machine };
    // A state that is older than the log is never read, and may be of any history.
    this.#history = driver.lacksState ? '' : this.#readHistory();
  }

  #watched(raft: Raft): Raft {
    const { watch, onTrace } = this.#parts;
    raft.listener = event => {
      const { was, now } = event;
      onTrace(event);
      if (now.role === 'leader' && was.role !== 'leader') watch.elected(raft);
      if (now.commitIndex > was.commitIndex)
        watch.committed(raft, was.commitIndex, now.commitIndex);
    };
    return raft;
  }

  #events(): DriverEvents {
    const { watch, counts } = this.#parts;
    return {
      applied: () => void this.#readHistory(),
      restored: () => {
        counts.snapshotsInstalled += 1;
        watch.replaced(this.id, this.#history, this.#readHistory());
      },
      stopped: error => {
        if (error !== null) this.#refuse(error);
      },
    };
  }

  /** The commands in the state, each followed by a comma. */
  #readHistory(): string {
    const text = this.#node?.machine.text(KEY) ?? '';
    this.#history = text === '' ? '' : `${text},`;
    return this.#history;
  }

  #refuse(error: KontikiError): void {
    if (!this.hasRefused) this.#parts.watch.stopped(this.id, error);
    this.hasRefused = true;
  }
}
