// One node of a cluster: opens its storage and transport, recovers, takes part. The clock and chance
// are the caller's, so that the simulator starts its nodes exactly as createNode() does.

import { checkNumber, wrong } from '../base/check-options.ts';
import { type Clock, type Random, randomId } from '../base/clock.ts';
import { type Log, logTo } from '../base/log.ts';
import type { CreateCalendar } from '../coordination/schedules/calendar.ts';
import type { LogIndex, NodeId } from '../raft/types.ts';
import type { CreateCore, ReplyCodec } from '../replica/driver/driver-types.ts';
import { startError } from '../replica/driver/errors.ts';
import type { StorageKind, TransportKind } from '../replica/kinds.ts';
import { API_WORDS } from '../replica/members/texts.ts';
import { Replica, type ReplicaParts } from '../replica/replica.ts';
import {
  COMPARE_MS,
  driverSettings,
  ELECTION_MS,
  LOCK_WAIT_MS,
  peerList,
  REQUEST_TIMEOUT_MS,
  type Settings,
} from '../replica/settings.ts';
import type { LogStore } from '../storage/log-store.ts';
import { checkNodeOptions } from './check-node-options.ts';
import type { DevChecksParts } from './machine/dev-checks.ts';
import type { AnyStateMachine, Codecs } from './machine/state-machine.ts';
import { KontikiNode, type NodeParts } from './node.ts';
import { type Channel, Meter, NO_CHANNEL } from './observed/meter.ts';
import { fittedToTransport } from './plain-transport.ts';

export interface OpenOptions<M extends AnyStateMachine> extends Settings {
  /** A whole number from 1, another one for each node. */
  readonly id: NodeId;
  /**
   * Where the nodes find each other: `{ 1: 'host:port', ... }`, this node included. The founders of a
   * cluster all have the same list. Later the cluster itself knows its members: then only
   * this node's own address counts, and where else one may be found.
   */
  readonly peers: Readonly<Record<number, string>>;
  /** The state machine. Locks, elections, schedules and maps need none. */
  readonly machine: M;
  /** fileStorage(dir), or memoryStorage() for a node that may forget. */
  readonly storage: StorageKind;
  /** tcpTransport(), or memoryTransport(network) within one process. */
  readonly transport: TransportKind;
  /** How commands, results and states become bytes; JSON when left out. Equal on all nodes. */
  readonly codecs?: Codecs<M>;
  /** Keeps new clusters apart that reach each other by mistake. Equal on all nodes. Default 1. */
  readonly clusterId?: number;
  /** A new node that never founds: it waits until a cluster adds it. Default false. */
  readonly join?: boolean;
  /**
   * Indexes of commands that no node applies, because apply() broke on them: the error that stopped
   * the nodes names them. Equal on all nodes, and kept until each has made a snapshot after them.
   */
  readonly skipCommands?: readonly LogIndex[];
  /**
   * If this node comes with an empty disk and was a member, the others take it back as a new replica
   * by themselves. Default false: members.replace() on one of them does it.
   */
  readonly rejoin?: boolean;
  /** How long to wait for a data directory that another process holds, as during `pm2 reload`. Default 10,000. */
  readonly lockWaitMs?: number;
}

export const OPEN_OPTIONS = Object.keys({
  id: true,
  peers: true,
  machine: true,
  storage: true,
  transport: true,
  codecs: true,
  clusterId: true,
  join: true,
  rejoin: true,
  lockWaitMs: true,
  skipCommands: true,
  heartbeatMs: true,
  electionMs: true,
  requestTimeoutMs: true,
  compareMs: true,
  snapshotCount: true,
  trailingEntries: true,
  leaseReads: true,
  logger: true,
} satisfies Record<keyof OpenOptions<AnyStateMachine>, true>);

/** What a node takes from the process that it runs in. */
export interface Surroundings {
  readonly clock: Clock;
  readonly random: Random;
  /** The simulator puts a core in place that it can watch. */
  readonly createCore?: CreateCore;
  /** When given, the state machine is held to a Proof. */
  readonly proof?: DevChecksParts;
  readonly createCalendar: CreateCalendar;
  /** Gives the diagnostics channel of a name; nobody listens when left out. */
  readonly channel?: (name: string) => Channel;
  /** Reports security warnings and errors in the user's own functions when there is no logger. */
  readonly warn?: (text: string) => void;
}

/** The options that concern what runs below the state machine: plain data but for storage and transport. */
export type ReplicaOptions = Omit<
  OpenOptions<AnyStateMachine>,
  'machine' | 'codecs' | 'skipCommands' | 'compareMs' | 'logger'
>;

/** The machine's replies are bytes already. */
const REPLIES: ReplyCodec = { encode: reply => reply as Uint8Array, decode: bytes => bytes };

/** Rejects with a KontikiError that says which option, file or address is the matter. */
export async function openNode<M extends AnyStateMachine>(
  options: OpenOptions<M>,
  surroundings: Surroundings,
): Promise<KontikiNode<M>> {
  checkOpenOptions(options);
  try {
    const parts = await openReplica(options, surroundings, logTo(options.logger));
    const node = await closingOnError(parts.store, () =>
      createNodeOn(options, surroundings, (machine, events) => {
        return new Replica(parts, machine, events);
      }),
    );
    await node.start();
    return node;
  } catch (error) {
    throw startError(error);
  }
}

export function checkOpenOptions(options: object): void {
  checkNodeOptions(options, OPEN_OPTIONS);
}

/** Opens the storage; the transport waits for start(). */
export async function openReplica(
  options: ReplicaOptions & Pick<OpenOptions<AnyStateMachine>, 'logger'>,
  {
    clock,
    random,
    createCore,
    warn,
  }: Pick<Surroundings, 'clock' | 'random' | 'createCore' | 'warn'>,
  log: Log,
  birth?: number,
): Promise<ReplicaParts> {
  const { id, clusterId = 1, join = false, rejoin: returns = false } = options;
  const { requestTimeoutMs = REQUEST_TIMEOUT_MS, lockWaitMs = LOCK_WAIT_MS } = options;
  checkNumber('lockWaitMs', lockWaitMs, lockWaitMs >= 0, '0 or more');
  const peers = peerList(options.peers, id);
  const isCluster = Number.isSafeInteger(clusterId) && clusterId > 0;
  if (!isCluster) throw wrong('clusterId', clusterId, 'a whole number from 1');
  const settings = driverSettings(options, { id, voters: [], random });
  const driver = { ...settings, replies: REPLIES, ...(createCore && { createCore }) };
  const address = peers.find(peer => peer.id === id)!.address;
  const { trailingEntries } = driver.raft;
  const identity = { clusterId, nodeId: id, birth: birth ?? randomId(random) };
  const store = await options.storage.open(identity, { trailingEntries, log, lockWaitMs });
  return closingOnError(store, () => {
    const unlogged = options.logger?.warn === undefined && warn !== undefined && { warn };
    const transport = options.transport.create({ ...store.identity, address, log, ...unlogged });
    const place = { peers, address, join, returns, words: API_WORDS, finishesUpgrades: true };
    const system = { clock, random, store, transport, log };
    return fittedToTransport({ ...place, ...system, driver, requestTimeoutMs });
  });
}

/** @param createReplica puts below the state machine what runs it. */
export function createNodeOn<M extends AnyStateMachine>(
  options: Omit<OpenOptions<M>, 'peers' | 'storage'>,
  { clock, random, proof, createCalendar, warn, channel }: Surroundings,
  createReplica: NodeParts<M>['createReplica'],
  tellsTime = true,
): KontikiNode<M> {
  const { id, machine, codecs = {}, skipCommands = [], compareMs = COMPARE_MS } = options;
  const log = logTo(options.logger);
  const isHeard = options.logger?.error !== undefined || warn === undefined;
  const failed = isHeard ? (text: string) => log('error', text) : warn;
  const meter = new Meter({ id, clock, channel: channel ?? (() => NO_CHANNEL) });
  const user = {
    machine,
    codecs,
    skipCommands,
    proof,
    compareMs,
    electionMs: options.electionMs ?? ELECTION_MS,
  };
  const system = { clock, random, log, createCalendar, failed, meter };
  return new KontikiNode({ id, ...user, ...system, createReplica, tellsTime });
}

/** Once the node exists, it closes what it was given. */
async function closingOnError<T>(store: LogStore, create: () => T): Promise<T> {
  try {
    return create();
  } catch (error) {
    await store.close();
    throw error;
  }
}
