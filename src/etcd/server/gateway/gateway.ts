// The JSON gateway. Each HTTP client gets an in-memory gRPC connection that carries the client's own address and
// certificate. Permissions, the audit log, limits, deadlines and metrics therefore need no second implementation.

import { etcdErrors } from '../../api/errors.ts';
import { SESSION_METADATA } from '../../api/store.ts';
import type { CallerConnection, CallOptions } from '../../grpc/calls.ts';
import type { GrpcChannel } from '../../grpc/client/channel.ts';
import { isMetadataValue } from '../../grpc/metadata.ts';
import type { HttpClient, HttpExchange } from '../../grpc/server/http-call.ts';
import { parseTimeout } from '../../grpc/server/request-head.ts';
import type { GrpcServer } from '../../grpc/server/server.ts';
import { Status } from '../../grpc/status.ts';
import { GRPC_OVERHEAD_BYTES } from '../config/config.ts';
import type { Member } from '../member/member.ts';
import type { Caller } from '../scheduling/request-scheduler.ts';
import { badRequest } from './from-json.ts';
import { connectAs } from './in-memory-channel.ts';
import { sendError } from './json-errors.ts';
import { Relay } from './relay.ts';
import { ROUTES, type Route } from './routes.ts';

const IDLE_MS = 1000;
const FORWARDED_HEADERS = ['token', 'authorization', 'hasleader', SESSION_METADATA];

export class Gateway {
  readonly #member: Member;
  readonly #grpc: GrpcServer;
  readonly #bridges = new WeakMap<HttpClient, Bridge>();

  constructor(member: Member, grpc: GrpcServer) {
    this.#member = member;
    this.#grpc = grpc;
  }

  /** Handles a request. `name` is the path after /v3/. */
  handle(exchange: HttpExchange, name: string): void {
    const route = ROUTES.get(name);
    const options = optionsOf(exchange);
    exchange.setHeader('Content-Type', 'application/json');
    if (route === undefined)
      return sendError(exchange, { code: Status.NOT_FOUND, message: 'Not Found' });
    if (exchange.verb !== 'POST')
      return sendError(exchange, { code: Status.UNIMPLEMENTED, message: 'Method Not Allowed' });
    if (options === null)
      return sendError(exchange, badRequest('a token or Grpc-Timeout in the headers is malformed'));
    if (this.#member.stopping)
      return sendError(exchange, { code: Status.UNAVAILABLE, message: etcdErrors.stopped.text });
    this.#bridgeOf(exchange.connection).relay(exchange, route, options);
  }

  #bridgeOf(client: HttpClient): Bridge {
    if (!this.#bridges.get(client)?.channel.usable)
      this.#bridges.set(client, new Bridge(this.#member, this.#grpc, client));
    return this.#bridges.get(client)!;
  }
}

class Bridge implements Caller {
  /** Always false, because each relay handles backpressure from its own reader. */
  readonly isHeldUp = false;
  readonly channel: GrpcChannel;
  readonly #member: Member;
  readonly #connection: CallerConnection;
  readonly #relays = new Set<Relay>();
  readonly #idle = setTimeout(
    () => this.#relays.size === 0 && this.channel.close(),
    IDLE_MS,
  ).unref();

  constructor(member: Member, grpc: GrpcServer, client: HttpClient) {
    const { channel, socket, connection } = connectAs(grpc, client);
    this.#member = member;
    this.#connection = connection;
    this.channel = channel;
    // The server closes a connection that holds too much memory. Abort its partly written responses too.
    socket.once('close', () => {
      for (const relay of this.#relays) relay.abort();
    });
  }

  relay(exchange: HttpExchange, route: Route, options: CallOptions): void {
    const { work, config } = this.#member;
    const call = this.channel.stream(route.path, options);
    const bodyBytesMax = Math.ceil(((config.maxRequestBytes + GRPC_OVERHEAD_BYTES) * 4) / 3);
    const ended = (): void => {
      this.#relays.delete(relay);
      this.#idle.refresh();
    };
    const relay = new Relay({
      exchange,
      route,
      call,
      work,
      bodyBytesMax,
      ended,
      connection: this.#connection,
      caller: this,
    });
    this.#relays.add(relay);
  }
}

/** Builds the call options from the HTTP headers. Returns null if a header is malformed. */
function optionsOf({ metadata: headers }: HttpExchange): CallOptions | null {
  const metadata: Record<string, string> = {};
  for (const name of FORWARDED_HEADERS) {
    const value = headers.get(name === 'authorization' ? name : `grpc-metadata-${name}`);
    if (value) metadata[name] = value;
  }
  const deadlineMs = parseTimeout(headers.get('grpc-timeout'));
  if (Number.isNaN(deadlineMs) || !Object.values(metadata).every(isMetadataValue)) return null;
  return { metadata, deadlineMs: Math.max(1, deadlineMs) };
}
