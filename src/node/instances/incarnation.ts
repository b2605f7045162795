// One replica of an instance: an in-memory log, and a transport whose handshakes carry the instance's card (status).

import { wallOf } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { BootstrapPlan, Facts, Follower } from '../../members/instances/io.ts';
import { type InstanceStatus, parseStatus } from '../../members/instances/status.ts';
import { isJoint } from '../../raft/quorum.ts';
import { NO_NODE } from '../../raft/types.ts';
import type { StorageKind, TransportKind } from '../../replica/kinds.ts';
import type { Replica, ReplicaParts } from '../../replica/replica.ts';
import { MemoryDisk } from '../../storage/memory/disk.ts';
import { openLogStore } from '../../storage/open.ts';
import type { Doorkeeper, PeerLink } from '../../transport/transport.ts';
import type { Introduction } from '../../wire/introduction.ts';
import { openReplica, type ReplicaOptions, type Surroundings } from '../open-node.ts';
import { Router, type RouterHost } from './guests/router.ts';
import { type KeptState, writeBootstrapSnapshot } from './kept-state.ts';

export interface IncarnationParts {
  readonly options: Omit<ReplicaOptions, 'id' | 'peers' | 'storage'>;
  readonly surroundings: Surroundings;
  readonly machine: KeptState;
  readonly log: Log;
}

interface IncarnationHost extends RouterHost {
  heard(card: InstanceStatus): void;
  removed(): void;
}

/**
 * Pings are much of an idle instance's work, so they are infrequent. A leader detects silence through its heartbeats.
 */
const PING_MS = 2000;
const SEGMENT_BYTES = 256 * 1024;
/** Two heartbeats: a follower that is silent for longer may have died, and is not promoted to voter. */
const SILENT_TICKS_MAX = 10;

export class Incarnation {
  readonly replica: Replica;
  readonly router: Router;
  readonly #parts: ReplicaParts;
  readonly #host: IncarnationHost;
  readonly #state: KeptState;

  static async open(
    { options, surroundings, machine, log }: IncarnationParts,
    host: IncarnationHost,
    founding: BootstrapPlan | null,
  ): Promise<Incarnation> {
    const { id, birth, address } = host.card();
    const member = {
      id,
      peers: { [id]: address },
      join: true,
      storage: storageFor(machine, founding),
    };
    const transport: TransportKind = {
      // Links close whenever instances stop, which is routine. health() reports those that block an instance.
      create: request =>
        options.transport.create({ ...request, pingMs: PING_MS, peerLogLevel: 'debug' }),
    };
    const parts = await openReplica({ ...options, ...member, transport }, surroundings, log, birth);
    const owner = {
      wrapValidator: (keeper: Doorkeeper) => withCards(keeper, host),
      removed: host.removed,
    };
    return new Incarnation({ ...parts, owner }, machine, host);
  }

  private constructor(parts: ReplicaParts, state: KeptState, host: IncarnationHost) {
    this.#parts = parts;
    this.#host = host;
    this.#state = state;
    // A non-voting instance starts no election, so its ticks need not be on time.
    const batchesTicks = () =>
      this.router.isGuest || this.router.page.config.learners.includes(parts.driver.raft.id);
    this.router = new Router({ ...parts, driver: { ...parts.driver, batchesTicks } }, state, host);
    this.replica = this.router.replica;
  }

  get facts(): Facts {
    const { clock, transport } = this.#parts;
    const { leader, founded, newestPage: page } = this.router;
    const { index } = this.#state.applied;
    const { isLeader } = this.replica.driver;
    return {
      now: clock.now(),
      wall: wallOf(clock),
      membership: page,
      firstIndex: founded,
      hasLeader: isLeader || (leader !== NO_NODE && transport.isUp(leader)),
      copy: { index, token: this.#state.locks.tokenAt(Math.max(index, this.#state.sharedIndex)) },
      followers: isLeader ? this.#followers() : null,
    };
  }

  /** A new cluster has no leader to disrupt, so the bootstrapping instance does not wait for an election timeout. */
  callFirstElection(): void {
    const { driver } = this.replica;
    if (driver.term === 1 && this.router.founded !== 0) driver.campaign();
  }

  ask(address: string, answered: (problem: string | null) => void): void {
    this.#parts.transport.ask(address, answer => {
      if (answer.problem !== null) return answered(answer.problem);
      if (answer.doubt) return answered(answer.doubt);
      // A member that was away for long may know none of the present members.
      this.replica.membership.onProbeAnswer(answer.node, answer.introduction);
      const card = receiveStatus(this.#host, answer.node, answer.introduction);
      if (card === null) return answered('the node there is not an instance');
      answered(card.address === address ? null : `it advertises the address ${card.address}`);
    });
  }

  #unlinkedMs(link: PeerLink | undefined): number {
    return link === undefined || link.state === 'connected'
      ? 0
      : this.#parts.clock.now() - link.since;
  }

  #followers(): Follower[] | null {
    const { driver, transport } = this.#parts;
    const { raft, links } = this.replica.driver.report();
    const { id: self, config, configIndex, appliedIndex, last, progress } = raft;
    if (isJoint(config) || configIndex > appliedIndex) return null;
    const enough = last.index - driver.raft.promoteLagMax;
    const members = progress
      .filter(({ id }) => id !== self)
      .map(({ id, matchIndex, ticksSinceContact }) => ({
        id,
        silentMs: ticksSinceContact * driver.tickMs,
        unlinkedMs: this.#unlinkedMs(links.find(link => link.id === id)),
        isCaughtUp:
          matchIndex >= enough && ticksSinceContact <= SILENT_TICKS_MAX && transport.isUp(id),
      }));
    return [...members, ...this.#guests(links)];
  }

  #guests(links: readonly PeerLink[]): Follower[] {
    return [...this.router.page.guests.keys()].map(id => ({
      id,
      silentMs: this.router.guestServer.silentMs(id),
      unlinkedMs: this.#unlinkedMs(links.find(link => link.id === id)),
      isCaughtUp: false,
    }));
  }
}

function storageFor(state: KeptState, founding: BootstrapPlan | null): StorageKind {
  return {
    async open(identity, { trailingEntries }) {
      const parts = {
        disk: new MemoryDisk(),
        identity,
        options: { trailingEntries, segmentBytes: SEGMENT_BYTES },
      };
      const store = await openLogStore(parts);
      if (founding === null) return store;
      await writeBootstrapSnapshot(store, state, founding).finally(() => store.close());
      return openLogStore(parts);
    },
  };
}

function withCards(keeper: Doorkeeper, host: IncarnationHost): Doorkeeper {
  return {
    get introduction() {
      return { card: cardText(host.card()), ...keeper.introduction };
    },
    addressesOf: peer => keeper.addressesOf(peer),
    refusal: (peer, theirs) => keeper.refusal(peer, theirs),
    met(peer, theirs, refusal) {
      receiveStatus(host, peer, theirs);
      keeper.met(peer, theirs, refusal);
    },
  };
}

const texts = new WeakMap<InstanceStatus, string>();

function cardText(card: InstanceStatus): string {
  if (!texts.has(card)) texts.set(card, JSON.stringify(card));
  return texts.get(card)!;
}

/** A certificate vouches for the id and the address in the handshake, so the card has to name the same. */
function receiveStatus(
  host: IncarnationHost,
  peer: number,
  theirs: Introduction,
): InstanceStatus | null {
  const card = parseStatus(theirs.card ?? '');
  if (card?.id !== peer || card.address !== theirs.address) return null;
  host.heard(card);
  return card;
}
