// A client's connection to the cluster of its service. The client is a guest that no membership lists: it forwards its
// calls to the leader, and gets the tables of locks and schedules from there.
//
//   searching --a listed instance has a leader--> linked to the voters --the leader's tables--> served
//       ^------------------- the leader is silent; if another cluster is found, locks are revoked ---'
//
// If a leader answers through the store before any instance does, the client keeps that route instead (store-route.ts).

import type { Clock, Timer } from '../../../core/base/clock.ts';
import { endedError, KontikiError } from '../../../core/base/errors.ts';
import type { LockDelay } from '../../../core/base/lock-delay.ts';
import type { Log } from '../../../core/base/log.ts';
import { internalError } from '../../../core/engine/driver/errors.ts';
import { NO_NODE, type NodeId, type Term } from '../../../core/engine/raft/types.ts';
import type { GuardedTransport } from '../../../core/engine/wire/transport.ts';
import { BLANK, type MembershipVersion } from '../../../core/members/address-book.ts';
import type { ReplicaEvents } from '../../../core/replica/replica.ts';
import { isVersionedCommand } from '../../node/formats/envelope.ts';
import type { CheckpointSettings } from '../../stores/checkpoint-options.ts';
import { callerOf, type PendingCall } from '../calls/requests.ts';
import { promisedVoterSet, votersOf } from '../core/status.ts';
import { Guest } from '../guests/guest.ts';
import { GuestCalls } from '../guests/guest-calls.ts';
import type { GuestMessage } from '../guests/messages.ts';
import type { Discovery } from '../peers/discovery.ts';
import type { KeptState } from '../state/kept-state.ts';
import { CLIENTS_MAX } from './client-links.ts';
import { ClusterSearch } from './cluster-search.ts';
import { LockPermit } from './lock-permit.ts';
import { StoreRoute } from './store-route.ts';
import { tablesTooLargeError } from './texts.ts';
import { VoterLinks } from './voter-links.ts';

export interface ClientParts {
  readonly id: NodeId;
  readonly service: string;
  readonly clock: Clock;
  readonly source: Discovery;
  readonly transport: GuardedTransport;
  readonly state: KeptState;
  readonly events: ReplicaEvents;
  readonly requestTimeoutMs: number;
  readonly entryBytesMax: number;
  /** A leader that is silent for this long no longer counts as the leader. */
  readonly silentMs: number;
  /** Set if calls may go through the store. */
  readonly checkpoint?: CheckpointSettings | undefined;
  readonly log: Log;
}

interface ConnectionEvents {
  served(): void;
  failed(error: KontikiError): void;
}

const TICK_MS = 250;
/** The first warning comes before the default timeout of a call ends a script. */
const WARN_MS = { first: 3000, next: 10_000 };

export class Connection {
  readonly #parts: ClientParts;
  readonly #owner: ConnectionEvents;
  readonly #links: VoterLinks;
  readonly #search: ClusterSearch;
  readonly #calls: GuestCalls;
  /** Both are replaced with the cluster. */
  #guest!: Guest;
  #permit!: LockPermit;
  /** Null without a store, and once an instance has served the client. */
  #store: StoreRoute | null = null;
  #timer: Timer | null = null;
  /** Counted in ticks, so that a script that blocks its event loop gets no warning for that time. */
  #untilWarningMs = WARN_MS.first;
  #reported = { leader: NO_NODE, term: 0, cluster: 0 };
  #end: { readonly error: KontikiError | null } | null = null;

  constructor(parts: ClientParts, owner: ConnectionEvents) {
    this.#parts = parts;
    this.#owner = owner;
    this.#links = new VoterLinks(parts);
    this.#search = new ClusterSearch({ ...parts, answered: () => this.#steer() });
    this.#calls = new GuestCalls({
      ...parts,
      links: this.#links,
      guest: this,
      driver: { ...callerOf(call => this.send(call)), whenApplied() {} },
      birth: 1,
      hasState: () => false,
      isCatchingUp: () => false,
    });
    this.#use(0);
  }

  /** Null unless the calls go through the store. */
  get storeRoute(): StoreRoute | null {
    return this.#store?.isUsed ? this.#store : null;
  }

  get leader(): NodeId {
    if (this.storeRoute !== null && this.#end === null) return this.storeRoute.leader;
    const { leader } = this.#guest;
    return this.#end === null && this.#links.isUp(leader) ? leader : NO_NODE;
  }

  get term(): Term {
    return this.#guest.term;
  }

  /** The index up to which the tables include the cluster's commands. */
  get index(): number {
    return this.#guest.index;
  }

  get cluster(): number {
    return (this.storeRoute ?? this.membership).cluster;
  }

  get membership(): MembershipVersion {
    return this.#guest.membership ?? BLANK;
  }

  get pending(): GuestCalls['pending'] {
    return this.#calls.pending;
  }

  /** Null while a leader serves the client. */
  get problem(): string | null {
    if (this.leader !== NO_NODE) return null;
    if (this.#links.isClusterFull)
      return `the cluster already has ${CLIENTS_MAX} clients, which is the limit. Close some of them`;
    return `this client reaches no working cluster: ${this.#store?.problem ?? this.#search.problem}`;
  }

  async start(): Promise<void> {
    await this.#links.start({
      received: (from, message, data) => {
        try {
          if (this.#end === null && this.storeRoute === null) this.#received(from, message, data);
        } catch (error) {
          this.#owner.failed(internalError(error));
        }
      },
      connected: () => this.#advance(),
      unreachable: peer => {
        this.#calls.linkLost(peer);
        this.#steer();
      },
    });
    const { checkpoint } = this.#parts;
    const failed = (text: string) =>
      this.#owner.failed(new KontikiError('MACHINE_FAILED', 'not-applied', text));
    if (checkpoint !== undefined)
      this.#store = new StoreRoute({
        ...this.#parts,
        checkpoint,
        failed,
        changed: () => this.#advance(),
      });
    this.#tick();
  }

  send({ sink, ...call }: PendingCall): void {
    if (this.#end !== null) return sink.failed(endedError(this.#end.error, 'not-applied'));
    (this.storeRoute ?? this.#calls).take({
      ...call,
      sink: {
        applied: (result, index, term) => sink.applied(result, index, term),
        failed: error => sink.failed(this.#explained(error)),
      },
    });
  }

  lockDelay(ttlMs: number): LockDelay | null {
    return this.storeRoute ? this.storeRoute.lockDelay() : this.#permit.delay(ttlMs);
  }

  close(error: KontikiError | null): Promise<void> {
    this.#end = { error };
    this.#timer?.cancel();
    this.#search.stop();
    this.#parts.source.stop();
    this.#parts.events.stopped(error);
    this.#calls.stop();
    this.#store?.stop();
    return this.#links.close();
  }

  #explained(error: KontikiError): KontikiError {
    if (this.#end !== null) return endedError(this.#end.error, error.outcome);
    const problem = error.code === 'NO_LEADER' ? this.problem : null;
    return problem === null ? error : new KontikiError(error.code, error.outcome, `${problem}.`);
  }

  #tick(): void {
    const { clock, log } = this.#parts;
    this.#timer = clock.after(TICK_MS, () => this.#tick());
    this.#store?.tick();
    this.#steer();
    this.#untilWarningMs = this.leader === NO_NODE ? this.#untilWarningMs - TICK_MS : WARN_MS.first;
    if (this.#untilWarningMs > 0) return;
    this.#untilWarningMs = WARN_MS.next;
    log('warn', `${this.problem}.`);
  }

  /** Chooses the cluster, and the voters to link to. */
  #steer(): void {
    if (this.#end !== null) return;
    if (this.storeRoute !== null) return this.#advance();
    if (this.leader === NO_NODE) this.#search.run();
    else this.#search.stop();
    const found = this.#search.best(this.#links.cluster);
    const cluster = found[0]?.promisedCluster ?? this.#links.cluster;
    if (cluster !== this.#links.cluster) this.#moveTo(cluster);
    this.#links.dial(
      this.membership,
      found.flatMap(status => votersOf(promisedVoterSet(status))),
    );
    this.#advance();
  }

  #moveTo(cluster: number): void {
    const { events, log } = this.#parts;
    const wasServed = this.#guest.isServed;
    this.#use(cluster);
    // A command's version was checked for the instances of the old cluster.
    this.#calls.clusterChanged(({ data }) => isVersionedCommand(data));
    if (!wasServed) return;
    events.displaced?.(
      'was lost because another cluster has replaced the one that granted it',
      false,
    );
    log(
      'warn',
      'another cluster has replaced the one that this client was using, and may lack its latest writes. The client gives up its locks.',
    );
  }

  #use(cluster: number): void {
    this.#links.cluster = cluster;
    this.#permit = new LockPermit({ ...this.#parts, send: call => this.send(call) });
    this.#guest = new Guest({
      ...this.#parts,
      links: this.#links,
      driver: { leader: NO_NODE, term: 0 },
      membershipChanged: () => this.#parts.clock.endOfTurn(() => this.#steer()),
    });
  }

  #received(from: NodeId, message: GuestMessage, data: Uint8Array): void {
    switch (message.kind) {
      case 'applied':
        this.#permit.answered(message);
        return this.#calls.answer(message, data);
      case 'failed':
        return this.#calls.answer(message, data);
      case 'tooLarge':
        return this.#owner.failed(tablesTooLargeError());
      case 'news':
        this.#guest.update(from, message);
        // The leader may remember this client from before it tried another cluster.
        if (this.#guest.membership === null)
          this.#links.post([from], { kind: 'here', pageIndex: 0, lacksTables: false });
        return this.#advance();
      case 'tables':
        this.#guest.tables(message, data);
        return this.#advance();
    }
  }

  #advance(): void {
    if (this.#end !== null) return;
    this.#chooseRoute();
    this.#reportLeader();
    this.#calls.advance();
  }

  #chooseRoute(): void {
    const store = this.#store;
    if (store === null || store.isUsed) return;
    if (this.leader !== NO_NODE) {
      this.#store = null;
      store.stop();
    } else if (store.leader !== NO_NODE) {
      this.#search.stop();
      store.use();
      this.#calls.handOver(call => store.take(call));
    }
  }

  #reportLeader(): void {
    const { leader, term, cluster } = this;
    const before = this.#reported;
    if (leader === before.leader && (leader === NO_NODE || term === before.term)) return;
    this.#reported = { leader, term, cluster: leader === NO_NODE ? before.cluster : cluster };
    if (leader !== NO_NODE) {
      if (cluster !== before.cluster)
        this.#parts.log('info', `connected to cluster ${cluster} as a client.`);
      this.#calls.leaderChanged(leader);
      this.#owner.served();
    }
    this.#parts.events.leaderChanged(leader, term);
  }
}
