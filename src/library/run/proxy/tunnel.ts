// Rule 40: one connection at a port of --tcp, on its way to the application or to the active launcher.
//
// A standby asks the active launcher with CONNECT, and sends the client's bytes only after its 200, so until then it can try
// again. The application's bytes come back in chunks. Otherwise a cut would look like the application's own close, which some
// protocols use as their acknowledgement.

import type { Ticket } from '../launcher/gate.ts';
import type { Route } from '../launcher/route.ts';
import type { Client, ClientListener } from './clients.ts';
import { CLOSE, ownAnswer, TUNNEL_OPENED, tunnelHead } from './headers.ts';
import { statusOf } from './heads.ts';
import { InvalidMessage } from './message-reader.ts';
import { Relay } from './relay.ts';
import { RequestBody } from './request-body.ts';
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
  readonly #body: RequestBody;
  readonly #host: RoutedHost;
  #upstream: Upstream | null = null;
  /** Null until the application has taken the connection. */
  #relay: Relay | null = null;
  #ticket: Ticket = 0;

  constructor(client: Client, ownPort: number, { sender, key }: Origin, host: RoutedHost) {
    this.client = client;
    this.key = key;
    this.ownPort = ownPort;
    this.#sender = sender;
    this.#host = host;
    this.#body = new RequestBody(client, { framing: 0, expectsContinue: false }, false);
    client.listener = this;
  }

  get isConnecting(): boolean {
    return this.#upstream?.isConnected === false;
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
    // Each message of the client, and the end of its side, may be a request, whose answer needs a new confirmation.
    if ((this.#body.sendMore() || this.client.hasEnded) && gate) this.#ticket = gate.arrive(true);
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
    const [source, { gate }] = [this.#upstream!, this.route!];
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
    this.#body.switchProtocol();
    this.#body.begin(source.socket, '');
    this.#host.answered(this);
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
    if (this.#upstream !== null) this.#host.upstreams.release(this.#upstream, false);
    this.#upstream = null;
    this.#body.stop();
  }
}
