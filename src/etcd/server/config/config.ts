// The server's configuration and its local validation: URLs, the initial cluster and conflicting settings. Errors name
// the flags, because that is where users fix them.

import { utf8Of } from '../../../core/base/utf8.ts';
import type { LineageChoices } from '../../../core/members/lineage.ts';
import type { MemberProof } from '../../../core/replica/peer-options.ts';
import type { TlsFiles, TlsLimits } from '../../../core/tls/settings.ts';
import { memberId, tokenId } from './identity.ts';

export class ConfigError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'ConfigError';
  }
}

export interface TlsConfig extends TlsLimits {
  /** If null, a self-signed certificate is generated and stored in the data directory. */
  readonly files: TlsFiles | null;
  /** The validity of a self-signed certificate. */
  readonly selfSignedYears: number;
}

/** The amount of history that automatic compaction keeps. */
export type Retention =
  | { readonly kind: 'time'; readonly ms: number }
  | { readonly kind: 'revisions'; readonly count: number };

export interface AuditConfig {
  readonly path: string;
  readonly fileBytesMax: number;
  readonly olderFilesMax: number;
}

export type BackupSchedule =
  | { readonly kind: 'interval'; readonly ms: number }
  | { readonly kind: 'cron'; readonly expression: string; readonly timeZone: string }
  /** This member makes no backups. */
  | { readonly kind: 'off' };

export interface BackupConfig {
  /** An absolute path. */
  readonly dir: string;
  /** Whether empty members restore a backup from the directory. */
  readonly restores: boolean;
  readonly choices: LineageChoices;
  readonly schedule: BackupSchedule;
  /** The number of this cluster's backups that stay in the directory. */
  readonly keep: number;
  /** A shell command that runs after each backup. */
  readonly command: string | null;
  readonly commandTimeoutMs: number;
}

/** The algorithm and keys for JWTs. The keys are Node's KeyObjects. */
export interface JwtKeys {
  readonly algorithm: string;
  /** Null: this member checks tokens, and issues none. */
  readonly signingKey: object | null;
  readonly verifyingKey: object;
}

export interface TokenConfig {
  /** Null: simple tokens. */
  readonly jwt: JwtKeys | null;
  readonly ttlMs: number;
}

export interface HttpConfig {
  readonly hasGateway: boolean;
  /** The entries of listenMetricsUrls that also serve the gateway. */
  readonly gatewayUrls: readonly string[];
  /** The origins that may call the gateway from a browser. `*` allows all. */
  readonly origins: readonly string[];
  /** The Host headers accepted over plain HTTP. An empty list or `*` allows all. */
  readonly hosts: readonly string[];
}

/** The member whose data is recovered at startup. */
export interface RecoverFrom {
  readonly member: string;
  /** The id of the old cluster. If null, the possible loss is only logged. */
  readonly cluster: bigint | null;
}

export interface ServerConfig {
  readonly name: string;
  readonly dataDir: string;
  /** The write-ahead log directory of a new member. If empty, the log is in dataDir. */
  readonly walDir: string;
  readonly listenClientUrls: readonly string[];
  readonly advertiseClientUrls: readonly string[];
  readonly listenPeerUrls: readonly string[];
  /** May be empty only for a member with data, which then keeps the URLs that the cluster has recorded. */
  readonly initialAdvertisePeerUrls: readonly string[];
  /** `name=url,name=url,...`; a name may come several times with further URLs. */
  readonly initialCluster: string;
  readonly initialClusterState: 'new' | 'existing';
  readonly initialClusterToken: string;
  readonly recoverFrom: RecoverFrom | null;
  /** Extra listeners for /metrics and the health endpoints. */
  readonly listenMetricsUrls: readonly string[];
  /** The TLS settings for https client and metrics URLs. */
  readonly clientTls: TlsConfig | null;
  /** The credentials that authenticate peers. With neither TLS nor a secret, any connection is trusted. */
  readonly memberProof: MemberProof;
  /** If set, peers authenticate with generated keys and the explicit peer credentials are empty. */
  readonly peerAutoTls: TlsLimits | null;
  /** If the data is damaged, the member has itself replaced and fetches the data again. */
  readonly autoRepair: boolean;
  /** The membership follows initialCluster. */
  readonly autoMembers: boolean;
  /** Suppresses the warning about unauthenticated peers, for networks where only members can reach listenPeerUrls. */
  readonly allowInsecurePeers: boolean;
  /** The common name of a client's certificate is the name of its user. */
  readonly clientCertAuth: boolean;
  readonly tokens: TokenConfig;
  readonly bcryptCost: number;
  /** If set, no client is served while authentication is off, and the member turns it on. */
  readonly rootPasswordFile: string | null;
  readonly http: HttpConfig;
  /** The web console under /ui. */
  readonly ui: 'off' | 'read-only' | 'actions';
  readonly timesAllCalls: boolean;
  /** Calls slower than this are logged. */
  readonly slowCallMs: number;
  readonly slowApplyMs: number;
  /** If false, a membership change may leave too few running members for a quorum. */
  readonly strictReconfigCheck: boolean;
  readonly audit: AuditConfig | null;
  readonly backup: BackupConfig | null;
  /** The member never takes part in the bootstrap of an empty cluster. */
  readonly refuseEmptyCluster: boolean;
  /** See LineageChoices. */
  readonly rehearsal: boolean;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: number;
  readonly snapshotCount: number;
  readonly snapshotCatchupEntries: number;
  readonly quotaBackendBytes: number;
  /** Whether the database is defragmented when most of its file is free. */
  readonly autoDefrag: boolean;
  /** Null: history is kept until a client compacts it. */
  readonly retention: Retention | null;
  readonly maxLearners: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxConcurrentStreams: number;
  readonly preVote: boolean;
  /** The interval of progress notifications for watches that request them. */
  readonly watchProgressNotifyIntervalMs: number;
}

const QUOTA_DEFAULT_BYTES = 2 * 1024 ** 3;
const ELECTION_TIMEOUT_MAX_MS = 50_000;
/** The allowance for a gRPC message beyond the size of its request. */
export const GRPC_OVERHEAD_BYTES = 512 * 1024;

export const CONFIG_DEFAULTS: ServerConfig = {
  name: 'default',
  dataDir: '',
  walDir: '',
  listenClientUrls: ['http://localhost:2379'],
  advertiseClientUrls: ['http://localhost:2379'],
  listenPeerUrls: ['http://localhost:2380'],
  initialAdvertisePeerUrls: ['http://localhost:2380'],
  initialCluster: '',
  initialClusterState: 'new',
  initialClusterToken: 'etcd-cluster',
  recoverFrom: null,
  listenMetricsUrls: [],
  clientTls: null,
  memberProof: {},
  peerAutoTls: null,
  autoRepair: false,
  autoMembers: false,
  allowInsecurePeers: false,
  clientCertAuth: false,
  tokens: { jwt: null, ttlMs: 300_000 },
  bcryptCost: 10,
  rootPasswordFile: null,
  http: { hasGateway: true, gatewayUrls: [], origins: [], hosts: [] },
  ui: 'off',
  timesAllCalls: false,
  slowCallMs: 300,
  slowApplyMs: 100,
  strictReconfigCheck: true,
  audit: null,
  backup: null,
  refuseEmptyCluster: false,
  rehearsal: false,
  heartbeatIntervalMs: 100,
  electionTimeoutMs: 1000,
  snapshotCount: 10_000,
  snapshotCatchupEntries: 5000,
  quotaBackendBytes: QUOTA_DEFAULT_BYTES,
  autoDefrag: true,
  retention: null,
  maxLearners: 1,
  maxTxnOps: 128,
  maxRequestBytes: 1_572_864,
  maxConcurrentStreams: 2 ** 32 - 1,
  preVote: true,
  watchProgressNotifyIntervalMs: 600_000,
};

/**
 * The highest allowed limit for the size of a request. The log refuses entries above 64 MiB, and a node whose log refuses
 * one stops.
 */
export const REQUEST_BYTES_MAX = 64 * 1024 * 1024 - 1;

export interface InitialMember {
  readonly id: number;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface InitialCluster {
  /** Derived from the cluster token. The cluster gets its own identity when it is bootstrapped. */
  readonly clusterId: number;
  readonly self: InitialMember;
  readonly members: readonly InitialMember[];
}

/** Runs all checks that need no open file or socket. Throws a ConfigError. */
export function checkConfig(config: ServerConfig): void {
  for (const [flag, urls] of urlFlags(config)) {
    const isOptional = flag === 'initial-advertise-peer-urls';
    if (urls.length === 0 && !isOptional) throw new ConfigError(`--${flag} must not be empty`);
    for (const url of urls) checkUrl(flag, url);
  }
  for (const url of config.listenMetricsUrls) checkUrl('listen-metrics-urls', url);
  checkClientTls(config);
  checkPeerTls(config);
  checkTimes(config);
  checkPositive('snapshot-count', config.snapshotCount);
  checkPositive('max-txn-ops', config.maxTxnOps);
  checkPositive('max-request-bytes', config.maxRequestBytes);
  if (config.maxRequestBytes > REQUEST_BYTES_MAX) {
    throw new ConfigError(
      `--max-request-bytes[${config.maxRequestBytes}] exceeds the maximum size of a log entry, ` +
        `${REQUEST_BYTES_MAX}`,
    );
  }
  if (config.name === '') throw new ConfigError('--name must not be empty');
}

function checkUrl(flag: string, url: string): void {
  if (socketFileOf(url) === null) parseUrl(flag, url);
  else if (flag.endsWith('peer-urls'))
    throw new ConfigError(
      `--${flag}: ${url} is a socket file, and members reach each other over TCP only`,
    );
}

function checkClientTls({ clientTls, listenClientUrls, listenMetricsUrls }: ServerConfig): void {
  const secure = [...listenClientUrls, ...listenMetricsUrls].find(isSecure);
  if (clientTls === null && secure !== undefined) {
    const flag = listenClientUrls.includes(secure) ? 'listen-client-urls' : 'listen-metrics-urls';
    throw new ConfigError(`--${flag}: ${secure} needs --cert-file and --key-file, or --auto-tls`);
  }
  if (clientTls === null || secure !== undefined) return;
  throw new ConfigError(
    'TLS is set up, but all of --listen-client-urls begin with http: clients would be served without it',
  );
}

function checkPeerTls({
  memberProof: { tls, secret },
  listenPeerUrls,
  peerAutoTls,
}: ServerConfig): void {
  if (peerAutoTls !== null) return;
  const plain = listenPeerUrls.find(url => !isSecure(url));
  if (tls !== undefined && plain !== undefined) {
    throw new ConfigError(
      `--listen-peer-urls: ${plain} begins with http, but members have certificates: use https`,
    );
  }
  const secure = listenPeerUrls.find(isSecure);
  if (tls !== undefined || secret !== undefined || secure === undefined) return;
  throw new ConfigError(
    `--listen-peer-urls: ${secure} needs --peer-cert-file, --peer-key-file and ` +
      '--peer-trusted-ca-file, or --peer-secret-file, or --peer-auto-tls',
  );
}

function checkTimes({ heartbeatIntervalMs, electionTimeoutMs }: ServerConfig): void {
  checkPositive('heartbeat-interval', heartbeatIntervalMs);
  checkPositive('election-timeout', electionTimeoutMs);
  if (5 * heartbeatIntervalMs > electionTimeoutMs) {
    throw new ConfigError(
      `--election-timeout[${electionTimeoutMs}ms] should be at least as 5 times as ` +
        `--heartbeat-interval[${heartbeatIntervalMs}ms]`,
    );
  }
  if (electionTimeoutMs > ELECTION_TIMEOUT_MAX_MS) {
    throw new ConfigError(
      `--election-timeout[${electionTimeoutMs}ms] is too long, and should be set less than ` +
        `${ELECTION_TIMEOUT_MAX_MS}ms`,
    );
  }
}

function urlFlags(config: ServerConfig): [string, readonly string[]][] {
  return [
    ['listen-client-urls', config.listenClientUrls],
    ['advertise-client-urls', config.advertiseClientUrls],
    ['listen-peer-urls', config.listenPeerUrls],
    ['initial-advertise-peer-urls', config.initialAdvertisePeerUrls],
  ];
}

export function isSecure(url: string): boolean {
  return /^(https|unixs):/.test(url);
}

/** The file of unix:///run/etcd.sock, or of unix://name:0 in the working directory; null for other URLs. */
export function socketFileOf(url: string): string | null {
  return /^unixs?:\/\/(.+)$/.exec(url)?.[1] ?? null;
}

/** The limit of DNS (RFC 1035, 2.3.4). */
const HOST_BYTES_MAX = 255;

/** `host:port` of a URL such as http://127.0.0.1:2379. */
export function parseUrl(flag: string, text: string): { host: string; port: number } {
  const match = /^(\w+):\/\/(\[[0-9a-fA-F:]+\]|[^/:\s]+):(\d{1,5})\/?$/.exec(text);
  if (match === null) {
    throw new ConfigError(
      `--${flag}: ${JSON.stringify(text)} does not have the form http://host:port`,
    );
  }
  const [, scheme, host, port] = match;
  if (scheme !== 'http' && scheme !== 'https') {
    throw new ConfigError(
      `--${flag}: the scheme ${scheme} of ${JSON.stringify(text)} is not supported, use http or https`,
    );
  }
  if (utf8Of(host!).length > HOST_BYTES_MAX)
    throw new ConfigError(`--${flag}: a host name has at most ${HOST_BYTES_MAX} bytes`);
  if (Number(port) > 65535) throw new ConfigError(`--${flag}: port ${port} is out of range`);
  return { host: host!.replace(/^\[|\]$/g, ''), port: Number(port) };
}

/** The address in a peer URL, as the transport wants it. */
export function peerAddress(url: string): string {
  const { host, port } = parseUrl('initial-cluster', url);
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The initial members, and which of them this server is. Throws a ConfigError. */
export function initialCluster(config: ServerConfig): InitialCluster {
  if (config.initialAdvertisePeerUrls.length === 0) {
    throw new ConfigError('--initial-advertise-peer-urls must not be empty');
  }
  const urlsByName = parseInitialCluster(config);
  checkDuplicateUrls(urlsByName);
  const members = [...urlsByName].map(([name, peerUrls]) => ({
    id: memberId(peerUrls, config.initialClusterToken),
    name,
    peerUrls,
  }));
  const self = members.find(member => member.name === config.name);
  if (self === undefined) {
    throw new ConfigError(
      `couldn't find local name "${config.name}" in the initial cluster configuration ` +
        `(--initial-cluster names ${members.map(m => m.name).join(', ')})`,
    );
  }
  checkAdvertised(config, self);
  return { clusterId: tokenId(config.initialClusterToken), self, members };
}

/** Splits a comma-separated list, tolerating the spaces and trailing commas that templates leave. */
export function splitList(text: string): string[] {
  return text
    .split(',')
    .map(part => part.trim())
    .filter(part => part !== '');
}

/** The URLs that --initial-cluster has for one member. */
export function listedUrls(cluster: string, name: string): string[] {
  return splitList(cluster)
    .filter(part => part.startsWith(`${name}=`))
    .map(part => part.slice(name.length + 1));
}

/** The peer URLs of each initial member, by its name. Throws a ConfigError. */
export function parseInitialCluster(config: ServerConfig): Map<string, string[]> {
  const text =
    config.initialCluster === ''
      ? config.initialAdvertisePeerUrls.map(url => `${config.name}=${url}`).join(',')
      : config.initialCluster;
  const urlsByName = new Map<string, string[]>();
  for (const part of splitList(text)) {
    const [, name, url] = /^([^=]+)=(.+)$/.exec(part) ?? [];
    if (name === undefined || url === undefined) {
      throw new ConfigError(
        `--initial-cluster: ${JSON.stringify(part)} is not of the form name=http://host:port`,
      );
    }
    parseUrl('initial-cluster', url);
    urlsByName.set(name, [...(urlsByName.get(name) ?? []), url]);
  }
  return urlsByName;
}

function checkDuplicateUrls(urlsByName: ReadonlyMap<string, readonly string[]>): void {
  const owner = new Map<string, string>();
  for (const [name, urls] of urlsByName) {
    for (const url of urls) {
      const other = owner.get(url);
      if (other !== undefined) {
        throw new ConfigError(`--initial-cluster: ${other} and ${name} have the same URL ${url}`);
      }
      owner.set(url, name);
    }
  }
}

function checkAdvertised(config: ServerConfig, self: InitialMember): void {
  const advertised = [...config.initialAdvertisePeerUrls].sort().join(',');
  const listed = [...self.peerUrls].sort().join(',');
  if (advertised === listed) return;
  throw new ConfigError(
    `--initial-cluster has ${self.name}=${listed} but missing from ` +
      `--initial-advertise-peer-urls=${advertised}: the two must name the same URLs`,
  );
}

function checkPositive(flag: string, value: number): void {
  if (!Number.isSafeInteger(value) || value <= 0) {
    throw new ConfigError(`--${flag} must be a positive whole number, not ${value}`);
  }
}
