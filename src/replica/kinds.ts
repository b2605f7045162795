// What a node is given to keep its data in and to reach the others by. The kinds that run on a real
// machine are in system-storage.ts and system-transport.ts; the simulator has its own.

import type { LogLevel } from '../base/log.ts';
import type { NodeId } from '../raft/types.ts';
import type { Identity, LogStore } from '../storage/log-store.ts';
import type { GuardedTransport } from '../transport/transport.ts';

export interface StorageRequest {
  readonly trailingEntries: number;
  readonly log: (level: LogLevel, message: string) => void;
  /** Existing data decides the node's id, even if another id was asked for. */
  readonly isAnyNode?: boolean;
  /** How long to wait for a directory that another node holds. Default 0. */
  readonly lockWaitMs?: number;
}

export interface StorageKind {
  /**
   * Plain data from which another thread makes this kind again. A kind without it can't leave its
   * own thread.
   */
  readonly recipe?: unknown;
  /** `identity` is for a new store; one that has data keeps its own cluster and birth. */
  open(identity: Identity, request: StorageRequest): Promise<LogStore>;
}

export interface TransportRequest {
  readonly clusterId: number;
  readonly nodeId: NodeId;
  /** Where the other nodes reach this one. */
  readonly address: string;
  /** How often an idle link is tested; the transport's own choice when left out. */
  readonly pingMs?: number;
  /** How log lines call a node; its id when left out. */
  readonly nameOf?: (node: NodeId) => string;
  readonly log: (level: LogLevel, message: string) => void;
  /** Takes security warnings at the start, when no logger would show them. */
  readonly warn?: (message: string) => void;
}

export interface TransportKind {
  /** See StorageKind. */
  readonly recipe?: unknown;
  create(request: TransportRequest): GuardedTransport;
}
