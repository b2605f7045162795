// The options of etcd3, as options of an EtcdClient.

import { type ClientOptions, warn } from '../options.ts';
import type { Repeat } from '../rpc/caller.ts';

export interface CallOptions {
  /** When to give up: a date, or milliseconds since 1970. Default: after 30 s. */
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
  /** PEM texts for TLS: the authority, and this client's key and certificate. Default: none. */
  credentials?: { rootCertificate: Buffer; privateKey?: Buffer; certChain?: Buffer } | undefined;
  /** The user to sign in as. Default: none. */
  auth?: { username: string; password: string; callOptions?: unknown } | undefined;
  /** Milliseconds after which a server that takes no connection is passed over. Default 2000. */
  dialTimeout?: number | undefined;
  /** For calls without options of their own. */
  defaultCallOptions?: CallOptions | ((context: CallContext) => CallOptions);
  /** `grpc.ssl_target_name_override`, `grpc.keepalive_time_ms` and `grpc.max_receive_message_length` are used. Others give a warning. */
  grpcOptions?: Record<string, unknown>;
  /** Gives a warning: the client repeats calls and chooses servers by its own rules. */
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

/** gRPC's options say "no limit" by -1. */
function positive(values: Record<string, unknown>): Record<string, number> {
  const numbers = Object.entries(values).map(([name, value]) => [name, Number(value)] as const);
  return Object.fromEntries(numbers.filter(([, value]) => value > 0));
}
