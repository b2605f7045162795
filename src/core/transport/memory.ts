// An in-process network, for devCluster() and tests. Any number of transports share one MemoryNetwork, which can also
// cut and stall their links. It keeps the contract of transport.ts, including loss: messages queued on a link that goes
// down are dropped.
//
// Nothing is delivered from inside send(). Deliveries go through the caller's scheduler, so that a test or the
// simulator controls time.

import type { NodeId } from '../engine/raft/types.ts';
import type { LinkPurpose } from '../engine/wire/handshake.ts';
import { type GuardedTransport, type LinkEvent, TransportError } from '../engine/wire/transport.ts';
import { MemoryTransport } from './memory-transport.ts';

export interface MemoryNetworkOptions {
  /** Runs the function later, never at once: a microtask, or the end of the clock's turn. */
  readonly schedule: (run: () => void) => void;
  /** Encodes and decodes each message, which isolates the nodes and enforces the wire limits, but is slower. */
  readonly encode?: boolean;
  /** The clock for `PeerLink.since`. Default: always 0. */
  readonly now?: () => number;
  /** Messages that may wait on one lane of one link; more are dropped. */
  readonly queueMessagesMax?: number;
}

export interface MemoryTransportOptions {
  readonly clusterId: number;
  readonly nodeId: NodeId;
  /** The address at which peers find this transport. Default: `memory:<nodeId>`. */
  readonly address?: string;
  readonly log?: (event: LinkEvent) => void;
}

const QUEUE_MESSAGES_MAX = 4096;

export function memoryAddress(nodeId: NodeId): string {
  return `memory:${nodeId}`;
}

/** Connects memory transports. Links are one-way: cutting both directions takes two calls, or isolate(). */
export class MemoryNetwork {
  readonly options: Required<MemoryNetworkOptions>;
  readonly #byAddress = new Map<string, MemoryTransport>();
  /** The addresses of suspended transports. */
  readonly #held = new Map<string, MemoryTransport>();
  readonly #cuts = new Set<string>();
  readonly #stalls = new Set<string>();

  constructor(options: MemoryNetworkOptions) {
    this.options = {
      encode: false,
      now: () => 0,
      queueMessagesMax: QUEUE_MESSAGES_MAX,
      ...options,
    };
  }

  transport(options: MemoryTransportOptions): GuardedTransport {
    return new MemoryTransport(this, options, options.address ?? memoryAddress(options.nodeId));
  }

  cut(from: NodeId, to: NodeId): void {
    this.#cuts.add(`${from}>${to}`);
    this.refresh();
  }

  heal(from: NodeId, to: NodeId): void {
    this.#cuts.delete(`${from}>${to}`);
    this.refresh();
  }

  /** Cuts all links of this node with the started ones, both ways. */
  isolate(node: NodeId): void {
    for (const other of this.#byAddress.values()) {
      if (other.nodeId === node) continue;
      this.#cuts.add(`${node}>${other.nodeId}`);
      this.#cuts.add(`${other.nodeId}>${node}`);
    }
    this.refresh();
  }

  healAll(): void {
    this.#cuts.clear();
    this.#stalls.clear();
    this.refresh();
    for (const transport of this.#byAddress.values()) transport.scheduleDelivery();
  }

  /** Holds back messages on this lane, as if the receiver had stopped reading, until resume() or the link goes down. */
  stall(from: NodeId, to: NodeId, lane: LinkPurpose): void {
    this.#stalls.add(`${from}>${to} ${lane}`);
  }

  resume(from: NodeId, to: NodeId, lane: LinkPurpose): void {
    this.#stalls.delete(`${from}>${to} ${lane}`);
    for (const transport of this.#byAddress.values()) {
      if (transport.nodeId === to) transport.scheduleDelivery();
    }
  }

  /** Called by a transport when it starts. */
  register(transport: MemoryTransport): void {
    if (this.#held.get(transport.address) === transport) this.#held.delete(transport.address);
    if (this.isInUse(transport.address)) {
      throw new TransportError('ADDRESS_IN_USE', `${transport.address} is already in use`);
    }
    this.#byAddress.set(transport.address, transport);
    this.refresh();
  }

  /** Called by a transport when it closes, or when it is suspended and keeps its address. */
  unregister(transport: MemoryTransport, keepsAddress = false): void {
    const { address } = transport;
    if ((this.#byAddress.get(address) ?? this.#held.get(address)) === transport) {
      this.#byAddress.delete(address);
      if (keepsAddress) this.#held.set(address, transport);
      else this.#held.delete(address);
    }
    this.refresh();
  }

  /** Whether a started or suspended transport has this address. */
  isInUse(address: string): boolean {
    return this.#byAddress.has(address) || this.#held.has(address);
  }

  /** Recomputes the state of all links. Called after any change. */
  refresh(): void {
    for (const transport of this.#byAddress.values()) transport.refreshLinks();
  }

  /** The started transport at this address, if any. */
  at(address: string): MemoryTransport | undefined {
    return this.#byAddress.get(address);
  }

  started(): Iterable<MemoryTransport> {
    return this.#byAddress.values();
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cuts.has(`${from}>${to}`);
  }

  isStalled(from: NodeId, to: NodeId, lane: LinkPurpose): boolean {
    return this.#stalls.has(`${from}>${to} ${lane}`);
  }
}
