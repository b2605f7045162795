// The `node` stack: the KontikiNode that users embed, with its typed state machine, codecs, sessions and addresses,
// started as createNode() starts it.

import { KontikiError } from '../../../core/base/errors.ts';
import type { Driver } from '../../../core/engine/driver/driver.ts';
import type {
  ProposalSink,
  ReadSink,
  ReplyCodec,
} from '../../../core/engine/driver/driver-types.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import type { ConfigChange, NodeId } from '../../../core/engine/raft/types.ts';
import { jsonCodec } from '../../../library/node/interfaces/state-machine.ts';
import type { TypedMachine } from '../../../library/node/machine/typed-machine.ts';
import {
  type Surroundings as NodeSurroundings,
  type OpenOptions,
  openNode,
} from '../../../library/node/open/open-node.ts';
import type { KontikiNode } from '../../../library/node/runtime/node.ts';
import { isCalm } from '../calm.ts';
import type { Launch } from '../cluster/launch.ts';
import type { Incarnation, Member } from '../cluster/member.ts';
import { NodeConfigs } from '../cluster/node-configs.ts';
import { hasPlace } from '../cluster/replicas.ts';
import { AddressedNetwork } from '../environment/addressed-network.ts';
import { simulatedThread } from '../environment/sim-thread.ts';
import { openInVirtualThread } from '../environment/virtual-thread.ts';
import { Prng } from '../time/prng.ts';
import type { ClientParts, ClientPool } from './clients.ts';
import { CoordinationWorkload } from './coordination.ts';
import { DurableJournal } from './durable-journal.ts';
import { Journal, type JournalCommand, JournalInParts, type JournalObserver } from './journal.ts';
import { JournalModel } from './journal-model.ts';
import { withScanner } from './journal-scanner.ts';
import { LeaseReads } from './lease-reads.ts';
import { MigratingJournal } from './migrating-journal.ts';
import { NodeClients } from './node-clients.ts';
import { NodeReaders } from './node-readers.ts';
import { plainCalendar } from './plain-calendar.ts';
import { FIRST_TYPE, Rollouts } from './rollouts.ts';
import { slowDownSnapshots } from './slow-snapshots.ts';
import type { AnyJournal } from './task.ts';
import { STRAY_COMMAND, TransactionCalls } from './transaction-calls.ts';
import { TransactionalJournal } from './transactional-journal.ts';
import type {
  Operation,
  OperatorAccess,
  Surroundings,
  Workload,
  WorkloadParts,
} from './workload.ts';

/** Calls that were waiting for a retry have ended within this time after close(). */
const CLOSED_MS = 200;

/** Small, so that a run writes many images, each over several commits. */
const RECORD_LIMITS = { changesBytesMin: 2000, queuedBytesPerCommit: 4096 };

export type JournalNode = KontikiNode<AnyJournal>;

export class NodeWorkload implements Workload {
  readonly replies = jsonCodec as ReplyCodec;
  readonly hasBirths = true;
  readonly hasPlace = hasPlace;
  readonly model: JournalModel;
  readonly hands: OperatorAccess = {
    changeMembership: (member, changes, sink) => this.#changeMembership(member, changes, sink),
    transferLeadership: (member, to, sink) => this.#transferLeadership(member, to, sink),
  };
  /** Null unless the plan has transactions. */
  transactions: TransactionCalls | null = null;
  /** Null unless the plan has read leases. */
  leaseReads: LeaseReads | null = null;
  readonly #parts: WorkloadParts;
  #surroundings!: Surroundings;
  #wires!: AddressedNetwork;
  #installations!: NodeConfigs;
  readonly #readers: NodeReaders;
  readonly #coordination: CoordinationWorkload;
  #clients: NodeClients | null = null;
  #rollouts: Rollouts | null = null;
  readonly #nodes = new Map<Incarnation, JournalNode>();

  constructor(parts: WorkloadParts) {
    this.#parts = parts;
    this.model = new JournalModel(parts.judge, parts.applied);
    this.#readers = new NodeReaders(parts.judge, this.model);
    this.#coordination = new CoordinationWorkload(parts, () => this.#mayBlock);
  }

  get isBusy(): boolean {
    return this.#coordination.isOn || this.transactions !== null;
  }

  /** Event loops are never blocked in a run with one fault or none, or in the liveness phase. */
  get #mayBlock(): boolean {
    const { plan, network } = this.#surroundings;
    return !isCalm(plan) && !plan.singleFault && network.behaviour.takesChanges;
  }

  begin(surroundings: Surroundings): void {
    const { world, network } = surroundings;
    this.#surroundings = surroundings;
    this.#wires = new AddressedNetwork(world, network);
    this.#installations = new NodeConfigs(surroundings);
    if (surroundings.plan.storedSchedules) this.#coordination.addStoredJobs(this.#parts.judge);
    if (surroundings.plan.classes.includes('founders')) this.#mistakeFounder(surroundings);
    if (surroundings.plan.transactions && surroundings.plan.durableMachine) {
      this.transactions = new TransactionCalls(this.#parts.judge, () => this.#mayBlock);
      if (surroundings.plan.readLeases)
        this.leaseReads = new LeaseReads(surroundings, this.#parts.judge, this.model);
      return this.#coordination.turnOff();
    }
    if (!surroundings.plan.migrations || !surroundings.plan.durableMachine) return;
    this.#rollouts = new Rollouts(surroundings, this.#parts.judge);
    this.#coordination.typed = { type: FIRST_TYPE };
  }

  /** Gives one initial member a wrong peer list, which the operator corrects later. */
  #mistakeFounder({ world, seed, cluster }: Surroundings): void {
    const chance = Prng.stream(seed, 'founders');
    const member = chance.pick(cluster.members);
    this.#installations.misconfigure(member.id);
    world.after(1000 * chance.between(200, 3000), 'fault', null, () => {
      this.#parts.judge.happened('founders');
      this.#installations.correct();
      cluster.kill(member, null);
      cluster.start(member);
    });
  }

  createMachine(): never {
    throw new Error('nodes of this stack create their state machine in launch()');
  }

  launch(launch: Launch): Promise<void> {
    const opened = this.#open(launch);
    if (this.#rollouts === null) return opened;
    return opened.catch(error => {
      if (!this.#recovers(launch, error)) throw error;
    });
  }

  #recovers({ member, incarnation }: Launch, error: unknown): boolean {
    return member.incarnation === incarnation && this.#rollouts?.recovers(member, error) === true;
  }

  async #open(launch: Launch): Promise<void> {
    const { member, incarnation, raft, events, createCore, openStore, openDamaged, plan } = launch;
    const { process, clock } = incarnation;
    const { id } = member;
    const journal = this.#createJournal(launch);
    const { leaseReads } = this;
    const knowsLeases = leaseReads?.isOfLastRelease(member) === false;
    const holdsUpgrade = leaseReads
      ? !knowsLeases
      : this.transactions?.holdsUpgrade(this.#parts.seed, member);
    const node = await this.#openNode(
      launch,
      {
        ...this.#installations.of(member),
        ...leaseReads?.settingOf(member),
        id,
        machine: plan.careless ? withScanner(journal) : journal,
        ...(plan.careless && { compareMs: 1000 }),
        storage: { open: openStore, openDamaged, machineDirectory: 'db' },
        autoRepair: plan.autoRepair === true,
        finishUpgrade: !holdsUpgrade,
        transport: {
          create: ({ clusterId, nodeId, address }) => {
            const end = this.#wires.transportFor(process, { clusterId, nodeId, address });
            incarnation.transport = end;
            return end;
          },
        },
        logger: { error() {}, warn() {} },
      },
      {
        clock,
        random: raft.random,
        createCore,
        createCalendar: plainCalendar,
        recordLimits: RECORD_LIMITS,
        ...(!knowsLeases && { leaseCell: null }),
        observeMachine: machine => {
          if (!process.isDead) this.#rollouts?.opened(member, machine);
          if (plan.careless) this.#expectNoFinding(id, machine as TypedMachine<AnyJournal>);
          slowDownSnapshots(machine, {
            node: id,
            clock,
            judge: this.#parts.judge,
            mayDelay: () => this.#mayBlock,
            chance: Prng.stream(this.#parts.seed, 'slow snapshots', id, member.starts),
          });
        },
      },
    );
    this.#nodes.set(incarnation, node);
    incarnation.driver = node.driver as Driver;
    node.closed.catch(error => {
      if (!this.#recovers(launch, error)) events.stopped(error);
    });
    if (this.transactions !== null) return;
    const { seed } = this.#surroundings;
    this.#readers.attach(node, incarnation, Prng.stream(seed, 'reader', member.id, member.starts));
    this.#coordination.attach(node, incarnation, member.starts);
  }

  #openNode(
    { member, incarnation }: Launch,
    options: OpenOptions<AnyJournal>,
    surroundings: NodeSurroundings,
  ): Promise<JournalNode> {
    if (!this.leaseReads?.hasThread(member)) return openNode(options, surroundings);
    this.#parts.judge.mark('thread');
    const chance = Prng.stream(this.#parts.seed, 'thread messages', member.id, member.starts);
    const controls = simulatedThread(incarnation.process, chance, () => this.#mayBlock);
    return openInVirtualThread(options, surroundings, controls);
  }

  afterStep(event: TraceEvent): void {
    this.leaseReads?.afterStep(event);
  }

  #expectNoFinding(id: NodeId, machine: TypedMachine<AnyJournal>): void {
    const commit = machine.commit.bind(machine);
    machine.commit = (...batch) => {
      const [found] = machine.tables.comparison.findings;
      this.#parts.judge.check(
        'verdict',
        id,
        !found,
        () => `a correct application is accused: ${found!.what}`,
      );
      commit(...batch);
    };
  }

  #createJournal(launch: Launch): AnyJournal {
    const { id, cell, starts } = launch.member;
    const { seed } = this.#surroundings;
    const watch = this.#watch(launch);
    if (cell !== null) {
      const chance = Prng.stream(seed, 'durable journal', id, starts);
      const disk = { ...launch.incarnation, cell, chance };
      if (this.transactions !== null) return new TransactionalJournal(id, watch, disk);
      if (this.#rollouts === null) return new DurableJournal(id, watch, disk);
      const release = this.#rollouts.deploy(launch.member);
      const observer = { ...watch, ...this.#rollouts.observer(launch.member, release) };
      return new MigratingJournal(id, observer, disk, release);
    }
    return new (Prng.stream(seed, 'parts').chance(0.5) ? JournalInParts : Journal)(id, watch);
  }

  #watch({ incarnation, events }: Launch): JournalObserver {
    const { model } = this;
    return {
      applied: (node, context, command, place) => {
        model.applied(node, context, command, place);
        const { fence } = command;
        if (fence !== undefined) this.#coordination.model.applied(node, context.index, fence);
      },
      restored: (node, place) => {
        model.restored(node, place);
        // The restore at start-up is not a snapshot installation.
        if (incarnation.driver !== null) events.restored();
      },
    };
  }

  /** Closes a node. Every pending call must then be settled. */
  async close(member: Member): Promise<void> {
    const node = this.nodeOf(member);
    const { incarnation } = member;
    if (node === null || incarnation === null) return;
    await node.close();
    const { clock, process } = incarnation;
    const closedAt = process.world.now;
    clock.after(CLOSED_MS, () => {
      // After a pause, this timer fires together with the calls that have waited for the process.
      if (process.pausedUntil <= closedAt) this.#clients?.checkClosed(incarnation);
    });
    await new Promise<void>(done => clock.after(CLOSED_MS, done));
  }

  nodeOf({ incarnation, isRunning }: Member): JournalNode | null {
    return incarnation === null || !isRunning ? null : (this.#nodes.get(incarnation) ?? null);
  }

  /** One at a time: nodes that move together could not find each other. */
  move({ id }: Member): string | null {
    const leader = this.#surroundings.cluster.leader();
    const known = leader === null ? [] : (this.nodeOf(leader)?.members.list() ?? []);
    const isSettled = known.every(member => this.#address(member.id) === member.address);
    if (!isSettled || !known.some(member => member.id === id)) return null;
    return this.#installations.move(id);
  }

  /** The node's default timeout for a call. */
  timeoutOf(id: NodeId): number {
    return this.#installations.known(id).requestTimeoutMs!;
  }

  /** The type of an operation that is called at this member, if the journal has a schema. */
  typeAt(member: Member, number: number): Pick<JournalCommand, 'type'> {
    if (this.#rollouts === null) return {};
    return { type: this.#rollouts.drawType(member, Prng.stream(this.#parts.seed, 'type', number)) };
  }

  createClients(parts: ClientParts): ClientPool {
    this.#clients = new NodeClients(parts, this);
    return this.#clients;
  }

  #changeMembership(member: Member, changes: readonly ConfigChange[], sink: ProposalSink): void {
    this.nodeOf(member)
      ?.changeMembership(this.#installations.withAddresses(changes))
      .then(
        config => sink.applied(config, 0, 0),
        error => this.#failed(member, error, sink),
      );
  }

  #transferLeadership(member: Member, to: NodeId, sink: ReadSink): void {
    this.nodeOf(member)
      ?.transferLeadership(to)
      .then(
        () => sink.ready(),
        error => this.#failed(member, error, sink),
      );
  }

  next(number: number, _client: number, _chance: Prng): Operation {
    const input = { ...this.#coordination.typed, operation: number, text: `text ${number}` };
    const data = this.transactions === null ? jsonCodec.encode(input) : STRAY_COMMAND;
    return { number, isRead: false, data, input };
  }

  read(): undefined {}

  called(_process: number, { number }: Operation): number {
    return number;
  }

  ok(): void {}
  failed(): void {}
  unknown(): void {}

  caughtUp(nodes: ReadonlySet<NodeId>): boolean {
    if (this.transactions !== null) {
      const members = this.#surroundings.cluster.running().filter(({ id }) => nodes.has(id));
      return this.transactions.haveCommitted(
        members.map(one => [one.incarnation!, this.nodeOf(one)!]),
      );
    }
    if (this.#rollouts?.hasFinished(nodes) === false) return false;
    return this.#coordination.isUpToDate(this.#surroundings.world.nowMs);
  }

  /** Roll calls take up to 25 seconds to remove a canary release that has crashed. */
  catchUpUs(): number {
    return 25_000_000;
  }

  finish(): void {
    this.#coordination.model.finish();
  }

  #address(id: NodeId): string {
    return this.#installations.addressOf(id);
  }

  #failed({ id }: Member, error: unknown, sink: ProposalSink | ReadSink): void {
    const isOurs = error instanceof KontikiError;
    this.#parts.judge.check('answer', id, isOurs, () => `a call was refused with ${error}`);
    if (isOurs) sink.failed(error);
  }
}
