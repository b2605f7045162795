// The peer port of an instance. It stays open from one replica to the next, and until the instance has released
// everything, because its peers take a refused connection to mean that no instance runs here.

import type { Introduction } from '../../../core/engine/wire/introduction.ts';
import type { Doorkeeper, GuardedTransport } from '../../../core/engine/wire/transport.ts';
import type { TransportKind, TransportRequest } from '../../../core/replica/kinds.ts';
import { encodeStatus, type InstanceStatus, parseStatus } from '../core/status.ts';

/**
 * Pings are much of an idle instance's work, so they are infrequent. A leader detects silence through its heartbeats.
 */
const PING_MS = 2000;
/** A handshake takes about ten turns of the event loop, and those are long in a service that warms up. */
const HANDSHAKE_MS = 8000;

/** Gives each replica the same transport. A replica suspends it when it stops; close() closes it. */
export class PeerPort implements TransportKind {
  readonly #kind: TransportKind;
  #transport: GuardedTransport | null = null;

  constructor(kind: TransportKind) {
    this.#kind = kind;
  }

  create(request: TransportRequest): GuardedTransport {
    if (this.#transport?.suspend !== undefined) return this.#transport;
    // Links close whenever instances stop, which is routine. health() reports those that block an instance.
    this.#transport = this.#kind.create({
      ...request,
      pingMs: PING_MS,
      handshakeMs: HANDSHAKE_MS,
      peerLogLevel: 'debug',
    });
    return this.#transport;
  }

  async close(): Promise<void> {
    const transport = this.#transport;
    this.#transport = null;
    if (transport?.suspend !== undefined) await transport.close();
  }
}

export interface StatusExchange {
  status(): InstanceStatus;
  heard(status: InstanceStatus): void;
}

/** Adds the instance's status to each handshake, and passes on the peer's. */
export function withStatus(keeper: Doorkeeper, exchange: StatusExchange): Doorkeeper {
  return {
    get introduction() {
      return { card: statusText(exchange.status()), ...keeper.introduction };
    },
    addressesOf: peer => keeper.addressesOf(peer),
    refusal: (peer, theirs) => keeper.refusal(peer, theirs),
    met(peer, theirs, refusal) {
      receiveStatus(exchange, peer, theirs);
      keeper.met(peer, theirs, refusal);
    },
  };
}

/**
 * Parses and records the status in a peer's handshake; null if it is invalid. A certificate vouches for the id and the
 * address in the handshake, so the status has to name the same.
 */
export function receiveStatus(
  exchange: StatusExchange,
  peer: number,
  theirs: Introduction,
): InstanceStatus | null {
  const sent = parseStatus(theirs.card ?? '');
  if (sent?.id !== peer || sent.address !== theirs.address) return null;
  const status = theirs.index === 0 ? sent : { ...sent, formats: theirs.formats };
  exchange.heard(status);
  return status;
}

const texts = new WeakMap<InstanceStatus, string>();

function statusText(status: InstanceStatus): string {
  if (!texts.has(status)) texts.set(status, encodeStatus(status));
  return texts.get(status)!;
}
