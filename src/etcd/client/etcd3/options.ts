// Converts the options of npm's etcd3 to those of an EtcdClient.

import { type ClientOptions, warn } from '../options.ts';
import type { Repeat } from '../rpc/caller.ts';

export interface CallOptions {
  /** The call's deadline: a date, or milliseconds since 1970. Default: after 30 s. */
  deadline?: Date | number | undefined;
}

export interface CallContext {
  service: string;
  method: string;
  params: unknown;
  isStream: boolean;
}

export interface IOptions {
  /** One endpoint, or a list of them. Default 127.0.0.1:2379. */
  hosts: string | string[];
  /** TLS credentials in PEM: the CA certificate, and this client's key and certificate. Default: none. */
  credentials?: { rootCertificate: Buffer; privateKey?: Buffer; certChain?: Buffer } | undefined;
  /** The user to authenticate as. Default: none. */
  auth?: { username: string; password: string; callOptions?: unknown } | undefined;
  /** The connection timeout in milliseconds, after which the next server is tried. Default 2000. */
  dialTimeout?: number | undefined;
  /** The options of calls that have none of their own. */
  defaultCallOptions?: CallOptions | ((context: CallContext) => CallOptions);
  /** `grpc.ssl_target_name_override`, `grpc.keepalive_time_ms` and `grpc.max_receive_message_length` are used. Others give a warning. */
  grpcOptions?: Record<string, unknown>;
  /** Ignored, with a warning: the client has its own rules for retries and failover. */
  faultHandling?: unknown;
  /** Not in etcd3. 'safe' fails a write whose answer is lost. Default 'always', which sends it again as etcd3 does. */
  repeat?: Repeat;
}

const DEADLINE_MS = 30_000;

export function clientOptionsOf(options: Partial<IOptions>): ClientOptions {
  const {
    hosts = '127.0.0.1:2379',
    credentials,
    auth,
    dialTimeout,
    grpcOptions = {},
    repeat = 'always',
    defaultCallOptions: _,
    ...others
  } = options;
  const {
    'grpc.ssl_target_name_override': serverName,
    'grpc.keepalive_time_ms': pingMs,
    'grpc.max_receive_message_length': bytesMax,
    ...otherGrpc
  } = grpcOptions;
  const ignored = Object.keys({ ...others, ...otherGrpc });
  if (ignored.length > 0)
    warn(`the adapter for etcd3 ignores these options: ${ignored.join(', ')}.`);
  const endpoints = [hosts].flat().map(host => endpointOf(host, credentials !== undefined));
  const tls = {
    ca: credentials?.rootCertificate,
    cert: credentials?.certChain,
    key: credentials?.privateKey,
    ...(typeof serverName === 'string' && { serverName }),
  };
  const channel = positive({
    connectMs: dialTimeout,
    keepAliveMs: pingMs,
    messageBytesMax: bytesMax,
  });
  return { endpoints, tls, channel, repeat, deadlineMs: DEADLINE_MS, ...(auth && { auth }) };
}

/** With credentials etcd3 uses TLS whatever the scheme says, and a host without a port has gRPC's 443. */
function endpointOf(host: string, hasCredentials: boolean): string {
  const [, scheme = 'http', address] = /^(?:(\w+):\/\/)?(.*?)\/?$/s.exec(String(host).trim())!;
  return `${hasCredentials ? 'https' : scheme}://${address}${/:\d+$/.test(address!) ? '' : ':443'}`;
}

/** Drops values that are not positive: gRPC's options use -1 for "no limit". */
function positive(values: Record<string, unknown>): Record<string, number> {
  const numbers = Object.entries(values).map(([name, value]) => [name, Number(value)] as const);
  return Object.fromEntries(numbers.filter(([, value]) => value > 0));
}
