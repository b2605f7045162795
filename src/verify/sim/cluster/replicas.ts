// Runs nodes as the server does: a Replica around the workload's state machine. They bootstrap their cluster, keep an
// address book, connect by address and replica id, and let a member that lost its disk rejoin.

import { LIBRARY_WORDING } from '../../../core/base/advice/wording.ts';
import { randomId } from '../../../core/base/clock.ts';
import type { ProposalSink, ReadSink } from '../../../core/engine/driver/driver-types.ts';
import type { ConfigChange, NodeId } from '../../../core/engine/raft/types.ts';
import { EMPTY_CONFIG } from '../../../core/members/address-book.ts';
import type { RepairParts } from '../../../core/replica/repair.ts';
import { Replica, type ReplicaParts } from '../../../core/replica/replica.ts';
import { peerList } from '../../../core/replica/settings.ts';
import { startMember } from '../../../core/replica/start.ts';
import { AddressedNetwork } from '../environment/addressed-network.ts';
import type { LocalReads } from '../oracles/local-reads.ts';
import type { OperatorAccess, Surroundings } from '../workloads/workload.ts';
import { CLUSTER_ID, driverOptionsOf, type Launch } from './launch.ts';
import type { Incarnation, Member } from './member.ts';
import { NodeConfigs } from './node-configs.ts';

export class Replicas implements OperatorAccess {
  #wires!: AddressedNetwork;
  #installations!: NodeConfigs;
  readonly #replicas = new WeakMap<Incarnation, Replica>();
  readonly #localReads: LocalReads;

  constructor(localReads: LocalReads) {
    this.#localReads = localReads;
  }

  begin(surroundings: Surroundings): void {
    this.#wires = new AddressedNetwork(surroundings.world, surroundings.network);
    this.#installations = new NodeConfigs(surroundings);
  }

  async launch(launch: Launch): Promise<void> {
    const { member, incarnation, workload, events } = launch;
    const parts = await this.#open(launch);
    const machine = workload.createMachine(incarnation.process, member.id, member.cell);
    const check = this.#localReads.started(member.id, parts.store.identity.birth!);
    const checkBarrier = (): void => {
      if (replica.barrier.isOpen) check(machine.applied.index);
    };
    const replica: Replica = new Replica(parts, machine, {
      ...events,
      leaderChanged: checkBarrier,
      configApplied: checkBarrier,
      applied: checkBarrier,
      restored() {
        events.restored();
        checkBarrier();
      },
    });
    this.#replicas.set(incarnation, replica);
    incarnation.transport = parts.transport;
    incarnation.machine = machine;
    incarnation.driver = replica.driver;
    await replica.start();
    checkBarrier();
  }

  async #open(launch: Launch): Promise<ReplicaParts> {
    const { member, incarnation, plan, raft } = launch;
    const { peers, join } = this.#installations.of(member);
    const address = this.#installations.addressOf(member.id);
    const identity = { clusterId: CLUSTER_ID, nodeId: member.id };
    const createTransport = () =>
      this.#wires.transportFor(incarnation.process, { ...identity, address });
    const openStore = () => launch.openStore({ ...identity, birth: randomId(raft.random) });
    const repair: RepairParts = {
      clock: incarnation.clock,
      random: raft.random,
      log() {},
      openDamaged: launch.openDamaged,
      connect: () => {
        this.#localReads.repairStarted(member.id);
        const transport = createTransport();
        incarnation.transport = transport;
        return { identity, transport, address, peers: peerList(peers, member.id) };
      },
    };
    return {
      store: await startMember({
        ...repair,
        autoRepair: plan.autoRepair === true,
        openStore,
        configuredIds: () => identity,
        launch: store => store,
      }),
      transport: createTransport(),
      driver: { ...driverOptionsOf(launch), initialConfig: EMPTY_CONFIG },

      peers: peerList(peers, member.id),
      address,
      join,
      returns: true,
      finishesUpgrades: false,
      clock: incarnation.clock,
      random: raft.random,
      log: () => {},
      words: LIBRARY_WORDING,
      requestTimeoutMs: plan.requestTimeoutMs,
    };
  }

  changeMembership(
    { incarnation }: Member,
    changes: readonly ConfigChange[],
    sink: ProposalSink,
  ): void {
    const { membership } = this.#replicas.get(incarnation!)!;
    const { process } = incarnation!;
    // The world runs a process's promises only while it counts a request: the change would stall otherwise.
    process.requests += 1;
    process.stir();
    membership
      .change(this.#installations.withAddresses(changes))
      .finally(() => process.requests--)
      .then(
        config => sink.applied(config, 0, 0),
        error => sink.failed(error),
      );
  }

  transferLeadership({ driver }: Member, to: NodeId, sink: ReadSink): void {
    driver?.transferLeadership(to, sink);
  }
}

/**
 * Whether a node has joined its cluster. False for a node that lost its data or missed the bootstrap: it cannot take part
 * until the others admit it.
 */
export function hasPlace({ isFounder, wasWiped, shadow }: Member): boolean {
  return !(isFounder || wasWiped) || shadow.durable.lastIndex > 0;
}
