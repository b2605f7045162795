// The client's options and their validation.

import { escapeControls } from '../../core/base/escape.ts';
import type { ChannelOptions } from '../grpc/options.ts';
import type { ClientAuth } from './rpc/auth-token.ts';
import type { Repeat } from './rpc/caller.ts';
import { invalid } from './rpc/endpoints.ts';
import type { ClientTls } from './rpc/tls.ts';

export interface ClientOptions {
  /** A list of 'host:port', 'http://host:port' or 'https://host:port'; at least one. */
  readonly endpoints: readonly string[];
  /** Certificates for https endpoints. With it, endpoints without a scheme are reached by TLS as well. Default: none. */
  readonly tls?: ClientTls;
  /**
   * The user to authenticate as, again whenever the token expires. Ignored by a cluster without authentication.
   * Default: none.
   */
  readonly auth?: ClientAuth;
  /** The deadline, including retries, of every call that sets none of its own. Default 5000. */
  readonly deadlineMs?: number;
  /**
   * 'always' retries a put, delete or transaction when etcd's response is lost, so it may take effect twice. Default
   * 'safe': such a write fails with the outcome 'unknown'.
   */
  readonly repeat?: Repeat;
  /**
   * Default true: a write to a Kontiki server takes effect once, however often it is retried. False: writes are sent
   * without a session, as they are to etcd, which costs this process less when very many are in flight.
   */
  readonly repeatWrites?: boolean;
  /** True: the client also uses the client URLs of all voting members, and asks for them every 30 s. Default false. */
  readonly followMembers?: boolean;
  /** gRPC metadata for every call, names in lower case. Default: none. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** Limits and timeouts of the connection to each endpoint. */
  readonly channel?: ChannelOptions;
}

const NAMES = [
  'endpoints',
  'tls',
  'auth',
  'deadlineMs',
  'repeat',
  'repeatWrites',
  'followMembers',
  'metadata',
  'channel',
];
const TLS_NAMES = ['ca', 'cert', 'key', 'serverName'];
const CHANNEL_NAMES = [
  'connect',
  'connectEvent',
  'connectMs',
  'keepAliveMs',
  'messageBytesMax',
  'pendingCallsMax',
];
/** Option names of other etcd clients, and their equivalents here. */
const EQUIVALENT_OPTIONS = new Map(
  Object.entries({
    hosts: 'endpoints',
    credentials: 'tls',
    username: 'auth.username',
    user: 'auth.username',
    password: 'auth.password',
    dialTimeout: 'channel.connectMs',
    timeout: 'deadlineMs',
    rootCertificate: 'tls.ca',
    certChain: 'tls.cert',
    privateKey: 'tls.key',
  }),
);

/** Throws for unusable or unknown options. A client that ignored `credentials` would send its password in the clear. */
export function checkedOptions(options: ClientOptions): ClientOptions {
  checkEndpoints(options);
  checkKnown('', options, NAMES);
  checkKnown('tls.', options.tls, TLS_NAMES);
  checkKnown('channel.', options.channel, CHANNEL_NAMES);
  if (!isRepeat(options.repeat))
    throw invalid(`repeat must be 'safe' or 'always', not ${options.repeat}`);
  // Two unset variables mean no user, as on a laptop.
  const hasAuth = Object.values(options.auth || {}).some(value => value !== undefined);
  if (hasAuth && !isUser(options.auth))
    throw invalid(
      'auth needs a username and a password, both strings. To connect without a user, leave auth out',
    );
  return options;
}

export function isRepeat(repeat: unknown): boolean {
  return repeat === undefined || repeat === 'safe' || repeat === 'always';
}

export function isUser(auth: ClientAuth | undefined): boolean {
  return typeof auth?.username === 'string' && typeof auth.password === 'string';
}

function checkEndpoints(
  options: { readonly endpoints?: unknown; readonly hosts?: unknown } | undefined,
): void {
  const endpoints = options?.endpoints;
  if (Array.isArray(endpoints)) return;
  if (typeof endpoints === 'string') {
    throw invalid(
      `endpoints must be an array, not a string: { endpoints: ${JSON.stringify(endpoints.split(','))} }`,
    );
  }
  const problem =
    options?.hosts === undefined
      ? 'no list of endpoints given'
      : 'the option is endpoints, not hosts';
  throw invalid(`${problem}: new EtcdClient({ endpoints: ['127.0.0.1:2379'] })`);
}

function checkKnown(path: string, options: object | undefined, known: readonly string[]): void {
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || known.includes(name)) continue;
    const next = EQUIVALENT_OPTIONS.has(name)
      ? `Use ${EQUIVALENT_OPTIONS.get(name)}`
      : `The valid options are ${known.join(', ')}`;
    throw invalid(`the client has no option ${path}${name}. ${next}`);
  }
}

export function warn(text: string): void {
  process.emitWarning(escapeControls(text), 'KontikiWarning');
}
