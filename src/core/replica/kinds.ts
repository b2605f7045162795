// The factory interfaces for a node's storage and transport. The real implementations are in system-storage.ts and
// system-transport.ts; the simulator has its own.

import type { LogLevel } from '../base/log.ts';
import type { NodeId } from '../engine/raft/types.ts';
import type { Identity, LogStore } from '../engine/storage/log-store.ts';
import type { Inspection } from '../engine/storage/salvage/inspect.ts';
import type { DamagedStore, SetAsideRoom } from '../engine/storage/set-aside.ts';
import type { GuardedTransport } from '../engine/wire/transport.ts';

export type { PeerAddress } from '../engine/wire/introduction.ts';

export interface StorageRequest {
  readonly trailingEntries: number;
  readonly log: (level: LogLevel, message: string) => void;
  /** Existing data decides the node's id, even if another id was asked for. */
  readonly isAnyNode?: boolean;
  /** How long to wait for a directory that another node holds. Default 0. */
  readonly lockWaitMs?: number;
  /** The full size of a log segment. Default: chosen by the storage. */
  readonly segmentBytes?: number;
  /** @internal Frees disk space, if the log has no room to open. */
  readonly makeRoom?: (() => Promise<void>) | undefined;
}

export interface StorageKind {
  /**
   * Plain data from which another thread can recreate this factory. Without it, the factory can't be used in another
   * thread.
   */
  readonly recipe?: unknown;
  /** The directory for the files of a durable state machine. A repair sets it aside with the log. */
  readonly machineDirectory?: string;
  /** Locks the store and reads whatever is intact. Without this method, damaged data can't be salvaged. */
  inspect?(request: StorageRequest): Promise<Inspection>;
  /** `identity` is for a new store; a store with data keeps its own cluster id and birth (replica id). */
  open(identity: Identity, request: StorageRequest): Promise<LogStore>;
  /** Locks a store that `open` refused as damaged. Without this method the storage can't be repaired automatically. */
  openDamaged?(): Promise<DamagedStore>;
  /** Without this method, a repair does not check for room. */
  measureSetAside?(): Promise<SetAsideRoom>;
}

export interface TransportRequest {
  readonly clusterId: number;
  readonly nodeId: NodeId;
  /** Where the other nodes reach this one. */
  readonly address: string;
  /** The interval between pings on an idle link. Default: chosen by the transport. */
  readonly pingMs?: number;
  /** The time limit for connecting and exchanging handshakes. Default: chosen by the transport. */
  readonly handshakeMs?: number;
  /** The name of a node in log lines. Default: its id. */
  readonly nameOf?: (node: NodeId) => string;
  readonly log: (level: LogLevel, message: string) => void;
  /** The log level for peers that connect, disconnect, refuse or are unreachable. Default: `info` or `warn`. */
  readonly peerLogLevel?: LogLevel;
  /** Receives security warnings at startup when no logger would show them. */
  readonly warn?: (message: string) => void;
}

export interface TransportKind {
  /** See StorageKind. */
  readonly recipe?: unknown;
  create(request: TransportRequest): GuardedTransport;
}
