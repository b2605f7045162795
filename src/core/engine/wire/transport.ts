// Links between nodes. One ordered stream of messages in each direction while a link is up; a
// message may be lost (link down, queue full), never repeated or changed. Snapshot chunks travel on
// a connection of their own, so that heartbeats never wait behind them.

import type { Message } from '../raft/messages.ts';
import type { NodeId } from '../raft/types.ts';
import type { HelloRefusal } from './handshake.ts';
import type { Introduction, PeerAddress } from './introduction.ts';

/** A transport's callbacks. They are never called from inside one of its methods, so callers are not re-entered. */
export interface TransportEvents {
  /** Delivers messages that arrived together, in order. Their `from` has been checked against the link's peer. */
  receive(messages: readonly Message[]): void;
  /** Messages to this peer were dropped, or its link went down. Called at most once per peer and turn. */
  unreachable(peer: NodeId): void;
  /**
   * A large message from or to this peer is making progress. All later messages wait behind it, including heartbeats
   * and their replies.
   */
  moving?(peer: NodeId): void;
  /** The link came up, after a successful handshake. */
  connected?(peer: NodeId): void;
  /** @internal A transport that calls this must report each link that comes up or goes down. `gone` may be repeated. */
  presence?(peer: NodeId, presence: Presence): void;
}

/**
 * @internal The state of the connections with a peer. `closed`: the peer has closed its connection, and none is left. `gone`
 * is a hint that the peer's process has ended: its address refuses connections too, or another process answers there.
 */
export type Presence = 'connected' | 'disconnected' | 'closed' | 'gone';

export type PeerState = 'connecting' | 'connected' | 'refused';

export interface PeerLink {
  readonly id: NodeId;
  readonly address: string;
  /** The state of the outgoing connection. `refused`: the handshake was rejected; dialing is still retried. */
  readonly state: PeerState;
  /** The reason why the link is not connected, as a message; null if it is connected. */
  readonly problem: string | null;
  /** Set while messages go over a connection that the peer has opened, and dialing it fails for this reason. */
  readonly dialProblem?: string;
  /** The time at which the current state began, in the clock's milliseconds. */
  readonly since: number;
  /** Whether the peer has an incoming connection to this node. */
  readonly hears: boolean;
  /** The round-trip time of the last ping on an otherwise idle connection; null before the first pong. */
  readonly roundTripMs: number | null;
  readonly sentBytes: number;
  readonly receivedBytes: number;
  readonly sentMessages: number;
  readonly droppedMessages: number;
  readonly queuedBytes: number;
}

export interface Transport {
  /** Begins to listen and connect. Rejects when it can't listen. */
  start(events: TransportEvents): Promise<void>;
  /** Sets the complete list of peers, without this node. Links to any others are closed. */
  setPeers(peers: readonly PeerAddress[]): void;
  /**
   * Queues messages for their `to`; never blocks. Called once for all that one turn produced, so
   * each link gets one write a turn. The messages must not change afterwards.
   */
  send(messages: readonly Message[]): void;
  /** Whether there is a connection to this peer. Messages to a peer without one are dropped. */
  isUp(peer: NodeId): boolean;
  links(): PeerLink[];
  close(): Promise<void>;
}

/** The result of a probe: the node that answered at an address, or why none did. */
export type Answer =
  | {
      readonly node: NodeId;
      /** The cluster id in that node's settings. */
      readonly clusterId: number;
      readonly introduction: Introduction;
      readonly problem: null;
      /** Set when the peer at that address has not proved that it is the node it claims to be. */
      readonly doubt?: string | null;
    }
  | {
      readonly problem: string;
      /** A process listens at the address, but gave no usable answer. */
      readonly isThere?: boolean;
      /** The host refused the connection (ECONNREFUSED). A timeout, a reset or an unreachable host is no refusal. */
      readonly isRefused?: boolean;
      /** The connection was reset or closed before any answer, as a proxy does when nothing listens behind it. */
      readonly isReset?: boolean;
      /** The node at that address belongs to another cluster. */
      readonly isOtherCluster?: boolean;
    };

/**
 * Supplies this node's handshake data and validates its peers'. Both sides call it in every handshake. A transport
 * without one checks only node and cluster ids.
 */
export interface Doorkeeper {
  readonly introduction: Introduction;
  /** Peers without an address may connect as clients. Their certificates need not name a host. Default false. */
  readonly acceptsClients?: boolean;
  /** The peer's addresses according to this node's own data and settings; empty for an unknown node. */
  addressesOf(peer: NodeId): readonly string[];
  /** The reason to refuse a link with this peer; null if messages may pass. */
  refusal(peer: NodeId, theirs: Introduction): HelloRefusal | null;
  /**
   * Reports a peer's handshake, whether or not it was accepted, and even from another cluster. `refusal` is the peer's
   * reason for refusing this node. Never called from inside a method of the transport.
   */
  met(peer: NodeId, theirs: Introduction, refusal: HelloRefusal | null): void;
}

/** A transport whose links are bound to replicas, not to ids alone. */
export interface GuardedTransport extends Transport {
  /** Installs the handshake validator. Must be called before start(). */
  guard(doorkeeper: Doorkeeper): void;
  /** Probes an address: exchanges handshakes with the node there, without using or creating a link. */
  ask(address: string, answered: (answer: Answer) => void): void;
  /**
   * Like close(), but keeps listening, so that peers get no refusal: new connections are closed at once. guard() and
   * start() put the transport back into use. A transport without this method must not report `isRefused`.
   */
  suspend?(): Promise<void>;
}

export type LinkEventCode =
  | 'LISTENING'
  | 'PEER_CONNECTED'
  | 'PEER_LOST'
  | 'PEER_UNREACHABLE'
  | 'PEER_REFUSED'
  | 'WIRE_ERROR'
  | 'QUEUE_FULL'
  | 'ACCEPT_FAILED';

/** An event for the operator's log, rate-limited per peer and code. */
export interface LinkEvent {
  readonly code: LinkEventCode;
  /** NO_NODE if the other end is unidentified. */
  readonly peer: NodeId;
  /** One line that names the peer, its address, the cause and, if there is one, the next step. */
  readonly message: string;
}

export type TransportErrorCode = 'ADDRESS_IN_USE' | 'CANNOT_LISTEN' | 'BAD_ADDRESS' | 'CLOSED';

/** An error of a transport. */
export class TransportError extends Error {
  readonly code: TransportErrorCode;
  constructor(code: TransportErrorCode, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = 'TransportError';
    this.code = code;
  }
}

/** The part of `Clock` (base/clock.ts) that links need. */
export interface LinkClock {
  /** Monotonic milliseconds. */
  now(): number;
  after(delayMs: number, fire: () => void): { cancel(): void };
}
