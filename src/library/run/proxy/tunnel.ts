// Rule `tcp-gate`: one connection at a port of --tcp, on its way to the application or to the active launcher.
//
// A standby asks the active launcher with CONNECT, and sends the client's bytes only after its 200, so until then it can try
// again. Between launchers, both directions have chunks, and a cut reaches either end as a reset. Otherwise it would look like an
// orderly close, which some protocols use as the end of an upload, or as their acknowledgement.

import type { Ticket } from '../launcher/gate.ts';
import type { Route } from '../launcher/route.ts';
import type { Client, ClientListener } from './clients.ts';
import { addPiece, CLOSE, lastChunk, ownAnswer, TUNNEL_OPENED, tunnelHead } from './headers.ts';
import { statusOf } from './heads.ts';
import { InvalidMessage } from './message-reader.ts';
import { type Parts, writeParts } from './output.ts';
import { Relay } from './relay.ts';
import type { Origin, Routed, RoutedHost } from './routed.ts';
import type { Sender } from './sender.ts';
import type { Upstream, UpstreamListener } from './upstreams.ts';

/** The active launcher's answer if it has no such port. Any other refusal is temporary. */
export const UNKNOWN_PORT = 404;

export class Tunnel implements Routed, ClientListener, UpstreamListener {
  readonly isEndless = true;
  readonly arrivedAt = performance.now();
  readonly client: Client;
  readonly key: string | undefined;
  readonly ownPort: number;
  route: Route | null = null;
  routedAt = 0;
  readonly #sender: Sender;
  readonly #host: RoutedHost;
  #upstream: Upstream | null = null;
  /** Null until the application has taken the connection. */
  #relay: Relay | null = null;
  #ticket: Ticket = 0;
  /** Whether the end of the client's side was passed on. */
  #hasSentEnd = false;

  constructor(client: Client, ownPort: number, { sender, key }: Origin, host: RoutedHost) {
    this.client = client;
    this.key = key;
    this.ownPort = ownPort;
    this.#sender = sender;
    this.#host = host;
    client.listener = this;
  }

  get isConnecting(): boolean {
    return this.#upstream?.isConnected === false;
  }

  /** A client may end its side and wait for the answer. Another launcher ends its own only when it has given up. */
  get seemsAbandoned(): boolean {
    return this.key !== undefined && this.client.hasEnded;
  }

  get waitsForClient(): boolean {
    return this.client.socket.writableNeedDrain;
  }

  send(route: Route): void {
    const { destinations, upstreams } = this.#host;
    this.route = route;
    this.routedAt = performance.now();
    if (route.gate !== undefined) route.requests.all.add(this);
    const arrival = this.client.socket.localAddress ?? '';
    this.#upstream = upstreams.open(
      route.gate === undefined
        ? destinations.launcher(route)
        : destinations.ownPort(route, this.ownPort, this.#sender, arrival),
    );
    this.#upstream.listener = this;
  }

  takeBack(): void {
    this.#leaveRoute();
    this.#host.returned(this);
  }

  cut(): void {
    if (this.route === null) this.refuse();
    else if (this.#relay === null) this.takeBack();
    else if (!this.#relay.hasPassed) this.client.reset();
  }

  refuse(): void {
    if (this.key === undefined) {
      this.#host.counts.refused += 1;
      return this.client.reset();
    }
    this.client.socket.write(ownAnswer(503, 'The application is not available.', CLOSE));
    this.#finish();
  }

  abandon(): void {
    this.client.reset();
  }

  clientSent(): void {
    if (this.#relay === null) return;
    const gate = this.route!.gate;
    try {
      // Each message of the client, and the end of its side, may be a request, whose answer needs a new confirmation.
      if (this.#sendMore() && gate) this.#ticket = gate.arrive(true);
    } catch (error) {
      if (!(error instanceof InvalidMessage)) throw error;
      return this.client.reset();
    }
    if (this.seemsAbandoned && this.client.reader.unreadBytes === 0) this.client.reset();
  }

  clientDrained(): void {
    this.#relay?.adjustFlow();
  }

  clientClosed(): void {
    this.#leaveRoute();
    this.#host.ended(this);
  }

  upstreamConnected(): void {
    const { gate, key } = this.route!;
    if (gate === undefined)
      return void this.#upstream!.socket.write(tunnelHead(this.ownPort, key, this.#sender));
    // The server may speak first.
    this.#ticket = gate.arrive(true);
    if (this.key !== undefined) this.client.socket.write(TUNNEL_OPENED);
    this.#begin();
  }

  upstreamDrained(): void {
    this.clientSent();
  }

  upstreamSent(): void {
    try {
      if (this.#relay === null) this.#readHead();
      if (this.#relay?.hasEnded === false) this.#relay.read();
    } catch (error) {
      if (!(error instanceof InvalidMessage)) throw error;
      this.upstreamEnded(error);
    }
  }

  upstreamEnded(error: Error | null): void {
    if (this.#relay === null) {
      this.#host.couldNotConnect(this, error);
      return this.takeBack();
    }
    const isWhole = error === null && this.route!.gate !== undefined;
    this.#leaveUpstream();
    this.#relay.end(isWhole ? 'whole' : 'broken');
  }

  #readHead(): void {
    const head = this.#upstream!.reader.head();
    if (head === null) return;
    const status = statusOf(head);
    if (status === 200) return this.#begin();
    if (status !== UNKNOWN_PORT) return this.takeBack();
    this.#host.warnings.unknownPort(this.ownPort);
    this.refuse();
  }

  #begin(): void {
    const source = this.#upstream!;
    const { gate } = this.route!;
    source.reader.expectBody(gate === undefined ? 'chunked' : 'until-close');
    this.#relay = new Relay({
      source,
      target: this.client.socket,
      isChunked: this.key !== undefined,
      counts: this.#host.counts,
      pass: gate === undefined ? null : () => gate.pass(this.#ticket),
      head: () => '',
      flushed: isWhole => (isWhole ? this.#finish() : this.client.reset()),
      refused: () => this.cut(),
    });
    this.client.reader.expectBody(this.key === undefined ? 'until-close' : 'chunked');
    this.#host.answered(this);
    this.clientSent();
  }

  /** Returns whether it has passed on any bytes, or the end. Throws an InvalidMessage. */
  #sendMore(): boolean {
    const { client } = this;
    const target = this.#upstream?.socket;
    if (target === undefined || target.writableNeedDrain || this.#hasSentEnd) return false;
    const isToLauncher = this.route!.gate === undefined;
    const parts: Parts = [];
    for (let piece = client.reader.piece(); piece !== null; piece = client.reader.piece())
      addPiece(parts, piece, isToLauncher);
    this.#hasSentEnd = this.key === undefined ? client.hasEnded : client.reader.isAtHead;
    if (this.#hasSentEnd && isToLauncher) parts.push(lastChunk([], true));
    if (parts.length > 0) writeParts(target, parts);
    if (this.#hasSentEnd && !isToLauncher) target.end();
    client.adjustFlow();
    return parts.length > 0 || this.#hasSentEnd;
  }

  #finish(): void {
    this.clientClosed();
    this.client.finish(true);
  }

  #leaveRoute(): void {
    const { route } = this;
    this.route = null;
    this.#relay?.cancel();
    this.#relay = null;
    this.#leaveUpstream();
    if (route?.gate !== undefined) route.requests.delete(this);
  }

  #leaveUpstream(): void {
    const upstream = this.#upstream;
    if (upstream === null) return;
    this.#upstream = null;
    const { socket, destination, isConnected } = upstream;
    if (destination.isApplication && isConnected && socket.writable) socket.resetAndDestroy();
    this.#host.upstreams.release(upstream, false);
  }
}
