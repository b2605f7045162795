// The configuration of each node, as an operator wrote it when installing the node. It is rarely updated afterwards.

import type { ConfigChange, NodeId } from '../../../core/engine/raft/types.ts';
import type { MemberChange } from '../../../core/replica/members/changes.ts';
import type { Settings } from '../../../core/replica/settings.ts';
import { Prng } from '../time/prng.ts';
import type { Plan } from '../types.ts';
import type { Surroundings } from '../workloads/workload.ts';
import type { Cluster } from './cluster.ts';
import type { Member } from './member.ts';

export interface NodeConfig extends Settings {
  readonly peers: Readonly<Record<number, string>>;
  readonly join: boolean;
  /** A node that lost its disk may rejoin. */
  readonly rejoin: true;
}

const FIRST_PORT = 2380;
/** An id that no node has. */
const UNKNOWN_ID = 999;

export class NodeConfigs {
  readonly #seed: number;
  readonly #plan: Plan;
  readonly #cluster: Cluster;
  readonly #configs = new Map<NodeId, NodeConfig>();
  readonly #moves = new Map<NodeId, number>();
  /** The initial member whose peer list is wrong; 0 if all lists are equal. */
  #misconfigured: NodeId = 0;

  constructor({ seed, plan, cluster }: Surroundings) {
    this.#seed = seed;
    this.#plan = plan;
    this.#cluster = cluster;
  }

  addressOf(id: NodeId): string {
    return `node-${id}:${FIRST_PORT + (this.#moves.get(id) ?? 0)}`;
  }

  /** The changes as an operator asks for them: each new member with its address. */
  withAddresses(changes: readonly ConfigChange[]): MemberChange[] {
    return changes.map(({ kind, node }) =>
      kind === 'remove' ? { kind, node } : { kind, node, address: this.addressOf(node) },
    );
  }

  /** Changes the address of a node in everybody's settings, which are read at the next start. */
  move(id: NodeId): string {
    this.#moves.set(id, (this.#moves.get(id) ?? 0) + 1);
    const address = this.addressOf(id);
    for (const [node, installation] of this.#configs) {
      if (!(id in installation.peers)) continue;
      this.#configs.set(node, { ...installation, peers: { ...installation.peers, [id]: address } });
    }
    return address;
  }

  /** Gives this initial member, before its first start, a peer list with one member too few or too many. */
  misconfigure(id: NodeId): void {
    this.#misconfigured = id;
  }

  correct(): void {
    this.#configs.delete(this.#misconfigured);
    this.#misconfigured = 0;
  }

  of(member: Member): NodeConfig {
    const known = this.#configs.get(member.id);
    if (known !== undefined) return known;
    const ids = member.isFounder ? this.#founders(member.id) : this.#members(member.id);
    const peers = Object.fromEntries(ids.map(id => [id, this.addressOf(id)]));
    const made = {
      ...this.#settings(member.id),
      peers,
      join: !member.isFounder,
      rejoin: true as const,
    };
    this.#configs.set(member.id, made);
    return made;
  }

  known(id: NodeId): NodeConfig {
    return this.#configs.get(id)!;
  }

  #founders(id: NodeId): readonly NodeId[] {
    const { voters } = this.#cluster.founding;
    if (id !== this.#misconfigured) return voters;
    const others = voters.filter(other => other !== id);
    // A node that lists only itself would correctly bootstrap a cluster of its own.
    return others.length > 1 && this.#seed % 2 === 0
      ? [id, ...others.slice(1)]
      : [...voters, UNKNOWN_ID];
  }

  /** The list that an operator gives a new node: the current members and the node itself. */
  #members(newcomer: NodeId): NodeId[] {
    const config = this.#cluster.leader()?.driver?.report().raft.config;
    const { voters, learners } = config ?? { ...this.#cluster.founding };
    return [...new Set([...voters, ...learners, newcomer])];
  }

  /** Settings that must match are equal on all nodes; the others may vary per node. */
  #settings(id: NodeId): Settings {
    const { tickMs, heartbeatTicks, leaseReads, requestTimeoutMs } = this.#plan;
    const { snapshotCount, trailingEntries, classes } = this.#plan;
    const chance = Prng.stream(this.#seed, 'settings', id);
    const factor = () => (classes.includes('settings') ? chance.pick([0.25, 1, 4]) : 1);
    return {
      // That plan has the default interval, with its slower heartbeats at rest.
      ...(!this.#plan.readLeases && { heartbeatMs: tickMs * heartbeatTicks }),
      electionMs: tickMs * this.#cluster.electionTicksOf(id),
      requestTimeoutMs: Math.round(requestTimeoutMs * Math.max(0.5, factor())),
      snapshotCount: Math.max(1, Math.round(snapshotCount * factor())),
      trailingEntries: Math.round(trailingEntries * factor()),
      // As in the middle of a rollout that changes the option.
      ...(!this.#plan.readLeases && {
        leaseReads: leaseReads && !(this.#plan.crashHints && chance.chance(0.3)),
      }),
    };
  }
}
