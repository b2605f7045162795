// The client's endpoints, and the connection to each. Calls go to one endpoint until it fails, and then to the next. A
// connection is opened at the first call, and reopened at the first call after it was lost.

import { captureContext } from '../../../core/base/system-context.ts';
import { Code } from '../../api/errors.ts';
import { GrpcChannel, KEEP_ALIVE_MS } from '../../grpc/client/channel.ts';
import type { ChannelOptions } from '../../grpc/options.ts';
import { ClientError } from '../client-error.ts';
import { type ClientTls, secureChannel } from './tls.ts';

const KEEP_ALIVE_MS_MAX = 3_600_000;
const SILENT_MS_MIN = 1000;
/** Bounds the connections to a server that is alive but slow, each of which a watch may keep open. */
const REPLACED_MAX = 8;

export class Endpoint {
  /** host:port, with https:// before it if it is reached by TLS. */
  readonly address: string;
  /** Calls share a connection, so it must not keep the context of the first. */
  readonly #inContext = captureContext();
  #options: ChannelOptions;
  #channel: GrpcChannel | null = null;
  /** Earlier connections that close when their calls have ended. */
  #replaced: GrpcChannel[] = [];

  constructor(address: string, options: ChannelOptions, tls: ClientTls) {
    this.address = address;
    this.#options = isSecure(address) ? { ...secureChannel(tls), ...options } : options;
  }

  channel(): GrpcChannel {
    if (this.#channel === null || !this.#channel.usable) {
      this.#channel = this.#inContext(() =>
        GrpcChannel.connect(this.address.replace(HTTPS, ''), this.#options),
      );
      this.#channel.onClosing = why => {
        if (why.includes('too_many_pings')) this.#pingLess();
      };
    }
    return this.#channel;
  }

  /**
   * After a timeout, gives later calls a new connection if the server has sent nothing. Behind a load balancer, that
   * connection may reach another server. Running calls and streams stay on the old one.
   */
  replaceIfSilent(): void {
    const channel = this.#channel;
    if (channel === null || channel.silentMs < SILENT_MS_MIN) return;
    this.#replaced = this.#replaced.filter(old => old.hasCalls);
    if (this.#replaced.length >= REPLACED_MAX) return;
    this.#replaced.push(channel);
    this.#channel = null;
    channel.closeWhenIdle();
  }

  /** Pings less often after `too_many_pings`. A server does not say which rate it allows. */
  #pingLess(): void {
    const { keepAliveMs = KEEP_ALIVE_MS } = this.#options;
    this.#options = { ...this.#options, keepAliveMs: Math.min(4 * keepAliveMs, KEEP_ALIVE_MS_MAX) };
  }

  close(): void {
    for (const channel of this.#replaced.splice(0)) channel.close();
    this.#channel?.close();
    this.#channel = null;
  }
}

export class EndpointList {
  all: readonly Endpoint[];
  readonly #given: readonly Endpoint[];
  readonly #options: ChannelOptions;
  readonly #tls: ClientTls | undefined;
  #current = 0;

  /** Throws a ClientError for an empty list or a malformed endpoint. */
  constructor(endpoints: readonly string[], options: ChannelOptions, tls?: ClientTls) {
    if (endpoints.length === 0) throw invalid('no endpoints given');
    this.#tls = tls;
    this.all = endpoints.map(endpoint => {
      return new Endpoint(addressOf(endpoint, tls !== undefined), options, tls ?? {});
    });
    this.#given = this.all;
    this.#options = options;
  }

  get current(): Endpoint {
    return this.all[this.#current]!;
  }

  /** Looks up an endpoint by its address, in any accepted form. */
  get(endpoint: string): Endpoint {
    const address = addressOf(endpoint, this.#tls !== undefined);
    const found = this.all.find(one => one.address === address);
    if (found === undefined) throw invalid(`not one of the client's endpoints: ${endpoint}`);
    return found;
  }

  after(endpoint: Endpoint): Endpoint {
    return this.all[(this.all.indexOf(endpoint) + 1) % this.all.length]!;
  }

  /** Adds the members' URLs to the configured endpoints. Those are kept, because advertised URLs may be unreachable. */
  follow(urls: readonly string[]): void {
    const { current, all: before } = this;
    const addresses = new Set(urls.flatMap(url => this.#usable(url)));
    const found = [...addresses].map(
      address =>
        before.find(one => one.address === address) ??
        new Endpoint(address, this.#options, this.#tls ?? {}),
    );
    this.all = [...new Set([...this.#given, ...found])];
    this.#current = Math.max(0, this.all.indexOf(current));
    for (const endpoint of before) if (!this.all.includes(endpoint)) endpoint.close();
  }

  #usable(url: string): string[] {
    const given = this.#given.map(endpoint => endpoint.address);
    // Do not downgrade to plain text just because a member also advertises an http URL.
    if (given.every(isSecure) && !isSecure(url)) return [];
    // A remote member's "localhost" is not this machine, where a server of another cluster may be listening.
    if (THIS_MACHINE.test(url) && !given.some(address => THIS_MACHINE.test(address))) return [];
    try {
      return [addressOf(url)];
    } catch {
      return []; // a Unix socket, for example
    }
  }

  /** Fails over to the next endpoint, unless another call that failed on the same endpoint has done so already. */
  failOver(failed: Endpoint): void {
    if (this.current === failed) this.#current = (this.#current + 1) % this.all.length;
  }

  close(): void {
    for (const endpoint of this.all) endpoint.close();
  }
}

const HTTPS = 'https://';
const THIS_MACHINE = /^(\w+:\/\/)?(localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\]):/;

function isSecure(address: string): boolean {
  return address.startsWith(HTTPS);
}

/**
 * Normalizes 'http://host:2379' or 'host:2379' (IPv6 hosts in brackets) to host:port, and keeps an https:// prefix. An
 * endpoint without a scheme uses TLS if `secure` is set.
 */
export function addressOf(endpoint: string, secure = false): string {
  const parts = /^(?:(\w+):\/\/)?((?:\[[0-9a-fA-F:.]+\]|[^:[\]/\s@]+):(\d{1,5}))\/?$/.exec(
    endpoint,
  );
  if (parts === null) throw invalid(`not an endpoint (host:port): ${JSON.stringify(endpoint)}`);
  const [, scheme, address, port] = parts;
  if (scheme !== undefined && scheme !== 'http' && scheme !== 'https') {
    throw invalid(`endpoint scheme ${scheme} is not supported: ${endpoint}`);
  }
  if (Number(port) < 1 || Number(port) > 65_535) throw invalid(`no such port: ${endpoint}`);
  return scheme === 'https' || (secure && scheme === undefined) ? HTTPS + address! : address!;
}

export function invalid(text: string): ClientError {
  return new ClientError({
    code: Code.INVALID_ARGUMENT,
    text,
    outcome: 'not-applied',
    endpoint: '',
  });
}
