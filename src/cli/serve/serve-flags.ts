// The flags of the server that have an effect, and the names of all that it understands.

import type { FlagNames, GivenValue } from './go-flags.ts';
import { IGNORED_FLAGS, OLD_NAMES, REFUSED_FLAGS } from './other-flags.ts';

export interface UsedFlag {
  readonly name: string;
  readonly placeholder: string;
  readonly brief: string;
}

/** The flags that have an effect, in the order of --help. */
export const USED_FLAGS: readonly UsedFlag[] = [
  {
    name: 'config-file',
    placeholder: 'FILE',
    brief: 'YAML config file; replaces the flags of etcd and their variables',
  },
  { name: 'name', placeholder: 'NAME', brief: 'Name of this member [default]' },
  { name: 'data-dir', placeholder: 'DIR', brief: 'Data directory [NAME.etcd]' },
  {
    name: 'wal-dir',
    placeholder: 'DIR',
    brief: 'Write-ahead log directory of a new member [in --data-dir]',
  },
  {
    name: 'listen-client-urls',
    placeholder: 'URLS',
    brief: 'URLs to listen on for clients [http://localhost:2379]',
  },
  {
    name: 'advertise-client-urls',
    placeholder: 'URLS',
    brief: 'Client URLs to advertise [--listen-client-urls]',
  },
  {
    name: 'listen-peer-urls',
    placeholder: 'URLS',
    brief: 'URLs to listen on for peers [http://localhost:2380]',
  },
  {
    name: 'initial-advertise-peer-urls',
    placeholder: 'URLS',
    brief: 'Peer URLs to advertise [from --initial-cluster, or --listen-peer-urls]',
  },
  {
    name: 'initial-cluster',
    placeholder: 'N=URL,..',
    brief: 'All members of a new cluster [this one alone]',
  },
  {
    name: 'discovery-srv',
    placeholder: 'DOMAIN',
    brief: 'Discover the members from DNS SRV records',
  },
  {
    name: 'discovery-srv-name',
    placeholder: 'NAME',
    brief: 'Suffix of the SRV service name',
  },
  {
    name: 'initial-cluster-state',
    placeholder: 'STATE',
    brief: 'new bootstraps a cluster; existing only joins one [new]',
  },
  {
    name: 'initial-cluster-token',
    placeholder: 'TOKEN',
    brief: 'Distinguishes clusters with the same URLs [etcd-cluster]',
  },
  {
    name: 'recover-from',
    placeholder: 'NAME:ID',
    brief: 'Recover cluster ID from the data of member NAME, once; NAME alone logs the loss',
  },
  {
    name: 'listen-metrics-urls',
    placeholder: 'URLS',
    brief: 'Extra URLs for /metrics and the health endpoints',
  },
  {
    name: 'listen-client-http-urls',
    placeholder: 'URLS',
    brief: 'Like --listen-metrics-urls; also the JSON gateway if --enable-grpc-gateway is set',
  },
  {
    name: 'enable-grpc-gateway',
    placeholder: '',
    brief: 'Serve the API as JSON under /v3/ [true]',
  },
  { name: 'ui', placeholder: '', brief: 'Serve the web console under /ui, read-only [false]' },
  {
    name: 'ui-actions',
    placeholder: '',
    brief: 'Serve the web console, and allow it to change keys [false]',
  },
  { name: 'cors', placeholder: 'ORIGINS', brief: 'Origins allowed by CORS, or * [none]' },
  {
    name: 'host-whitelist',
    placeholder: 'NAMES',
    brief: 'Host headers accepted over plain HTTP [*]',
  },
  {
    name: 'metrics',
    placeholder: 'KIND',
    brief: 'basic measures the latency of a sample of calls, extensive of all [basic]',
  },
  {
    name: 'cert-file',
    placeholder: 'FILE',
    brief: 'Server certificate for https client URLs, PEM',
  },
  { name: 'key-file', placeholder: 'FILE', brief: 'Private key for --cert-file, PEM' },
  {
    name: 'trusted-ca-file',
    placeholder: 'FILE',
    brief: 'Require client certificates signed by this CA',
  },
  {
    name: 'client-cert-auth',
    placeholder: '',
    brief: 'Use the common name of a client certificate as the user [false]',
  },
  { name: 'client-crl-file', placeholder: 'FILE', brief: 'Certificate revocation list' },
  {
    name: 'client-cert-allowed-hostname',
    placeholder: 'NAMES',
    brief: 'Serve only certificates that are valid for one of these hosts',
  },
  {
    name: 'auto-tls',
    placeholder: '',
    brief: 'Generate a self-signed certificate for https URLs [false]',
  },
  {
    name: 'self-signed-cert-validity',
    placeholder: 'YEARS',
    brief: 'Validity of generated certificates [1]',
  },
  {
    name: 'cipher-suites',
    placeholder: 'NAMES',
    brief: 'Cipher suites for TLS 1.2 [Node.js defaults]',
  },
  { name: 'tls-min-version', placeholder: 'VERSION', brief: 'TLS1.2 or TLS1.3 [TLS1.2]' },
  { name: 'tls-max-version', placeholder: 'VERSION', brief: 'TLS1.2 or TLS1.3 [TLS1.3]' },
  {
    name: 'peer-secret-file',
    placeholder: 'FILE',
    brief: 'Shared secret that authenticates and encrypts peer traffic',
  },
  {
    name: 'peer-scope',
    placeholder: 'NAME',
    brief: 'Name of this deployment. Peers with another scope are refused',
  },
  { name: 'peer-cert-file', placeholder: 'FILE', brief: 'Certificate for peer TLS, PEM' },
  { name: 'peer-key-file', placeholder: 'FILE', brief: 'Private key of this member, PEM' },
  {
    name: 'peer-trusted-ca-file',
    placeholder: 'FILE',
    brief: 'CA that signs the peer certificates',
  },
  { name: 'peer-client-cert-auth', placeholder: '', brief: 'Always on with peer certificates' },
  {
    name: 'peer-auto-tls',
    placeholder: '',
    brief: 'Generate peer keys and trust them on first use [false]',
  },
  { name: 'peer-crl-file', placeholder: 'FILE', brief: 'Certificate revocation list' },
  {
    name: 'peer-cert-allowed-cn',
    placeholder: 'NAMES',
    brief: 'Accept only members with one of these common names',
  },
  {
    name: 'peer-cert-allowed-hostname',
    placeholder: 'NAMES',
    brief: 'Accept only members with a certificate for one of these hosts',
  },
  {
    name: 'auto-members',
    placeholder: '',
    brief: 'Add and remove members as --initial-cluster changes [false]',
  },
  {
    name: 'auto-repair',
    placeholder: '',
    brief: 'If the data is damaged, set it aside and fetch it from the other members [false]',
  },
  {
    name: 'allow-insecure-peers',
    placeholder: '',
    brief: 'Allow unauthenticated peers, also beyond loopback [false]',
  },
  {
    name: 'auth-token',
    placeholder: 'KIND',
    brief: 'simple, or jwt,sign-method=RS256,priv-key=FILE,ttl=5m [simple]',
  },
  {
    name: 'auth-token-ttl',
    placeholder: 'SECONDS',
    brief: 'Idle lifetime of a simple token [300]',
  },
  {
    name: 'root-password-file',
    placeholder: 'FILE',
    brief: 'Turn authentication on with this password, and serve no client before',
  },
  { name: 'bcrypt-cost', placeholder: 'N', brief: 'Cost of password hashing, 4 to 31 [10]' },
  {
    name: 'audit-log',
    placeholder: 'FILE',
    brief: 'Log the user, address and key of each change',
  },
  {
    name: 'audit-log-maxsize',
    placeholder: 'MIB',
    brief: 'Rotate the audit log at this size [100]',
  },
  { name: 'audit-log-maxbackups', placeholder: 'N', brief: 'Rotated audit logs to keep [9]' },
  {
    name: 'backup-dir',
    placeholder: 'DIR',
    brief: 'Write scheduled backups here; restore the newest if all members start empty',
  },
  {
    name: 'backup-schedule',
    placeholder: 'WHEN',
    brief: 'An interval such as 30m, a cron expression, or off [1h]',
  },
  {
    name: 'backup-time-zone',
    placeholder: 'ZONE',
    brief: 'Time zone of the cron expression [UTC]',
  },
  { name: 'backup-keep', placeholder: 'N', brief: 'Backups to keep in the directory [24]' },
  {
    name: 'backup-command',
    placeholder: 'COMMAND',
    brief: 'Shell command to run after each backup; $BACKUP_FILE is its path',
  },
  {
    name: 'backup-command-timeout',
    placeholder: 'TIME',
    brief: 'Stop --backup-command after this long [10m]',
  },
  {
    name: 'auto-restore',
    placeholder: '',
    brief: 'Restore from --backup-dir if all members start empty [true]',
  },
  {
    name: 'restore-from',
    placeholder: 'NAME',
    brief: 'The file in --backup-dir that empty members restore, once',
  },
  {
    name: 'backup-ignore-clusters',
    placeholder: 'IDS',
    brief: 'Clusters in --backup-dir that are not restored and replace nothing',
  },
  {
    name: 'rehearsal',
    placeholder: '',
    brief: 'A test of a restore or recovery, which replaces no cluster [false]',
  },
  {
    name: 'refuse-empty-cluster',
    placeholder: '',
    brief: 'Never start a new cluster without data: wait for members or a backup [false]',
  },
  { name: 'heartbeat-interval', placeholder: 'MS', brief: 'Time between heartbeats [100]' },
  {
    name: 'election-timeout',
    placeholder: 'MS',
    brief: 'Time without a leader before an election [1000]',
  },
  { name: 'snapshot-count', placeholder: 'N', brief: 'Entries between snapshots [10000]' },
  {
    name: 'snapshot-catchup-entries',
    placeholder: 'N',
    brief: 'Entries kept for slow followers [5000]',
  },
  { name: 'quota-backend-bytes', placeholder: 'N', brief: 'Storage quota in bytes [0: 2 GiB]' },
  {
    name: 'auto-compaction-retention',
    placeholder: 'TIME',
    brief: 'History to keep: 30m, 8h; 8 is 8h [0: all of it]',
  },
  {
    name: 'auto-compaction-mode',
    placeholder: 'MODE',
    brief: 'periodic, or revision: the retention is a number of revisions [periodic]',
  },
  {
    name: 'auto-defrag',
    placeholder: '',
    brief: 'Shrink the database file when most of it is free [true]',
  },
  { name: 'max-learners', placeholder: 'N', brief: 'Maximum number of learners [1]' },
  { name: 'max-txn-ops', placeholder: 'N', brief: 'Maximum operations in a transaction [128]' },
  { name: 'max-request-bytes', placeholder: 'N', brief: 'Maximum request size in bytes [1572864]' },
  {
    name: 'max-concurrent-streams',
    placeholder: 'N',
    brief: 'Maximum concurrent calls per connection [4294967295]',
  },
  {
    name: 'watch-progress-notify-interval',
    placeholder: 'TIME',
    brief: 'Interval of progress notifications to idle watches [10m]',
  },
  { name: 'pre-vote', placeholder: '', brief: 'Run a pre-vote round before each election [true]' },
  {
    name: 'strict-reconfig-check',
    placeholder: '',
    brief: 'Reject membership changes that would lose quorum [true]',
  },
  {
    name: 'warning-unary-request-duration',
    placeholder: 'TIME',
    brief: 'Log calls slower than this [300ms]',
  },
  {
    name: 'warning-apply-duration',
    placeholder: 'TIME',
    brief: 'Log batches that take longer than this to apply [100ms]',
  },
  { name: 'log-format', placeholder: 'FORMAT', brief: 'json or console [json]' },
  { name: 'log-level', placeholder: 'LEVEL', brief: 'debug, info, warn or error [info]' },
  {
    name: 'log-outputs',
    placeholder: 'WHERE',
    brief: 'A list of stderr, stdout and files [stderr]',
  },
  { name: 'debug', placeholder: '', brief: 'Same as --log-level=debug [false]' },
  {
    name: 'enable-log-rotation',
    placeholder: '',
    brief: 'Rotate log files by size [false]',
  },
  {
    name: 'log-rotation-config-json',
    placeholder: 'JSON',
    brief: 'maxsize (MiB), maxage (days), maxbackups, localtime, compress',
  },
];

const BOOLEANS = [
  'allow-insecure-peers',
  'auto-defrag',
  'auto-members',
  'auto-repair',
  'auto-restore',
  'rehearsal',
  'refuse-empty-cluster',
  'debug',
  'memory-mlock',
  'experimental-enable-distributed-tracing',
  'experimental-txn-mode-write-with-shared-buffer',
  'pre-vote',
  'enable-pprof',
  'enable-grpc-gateway',
  'ui',
  'ui-actions',
  'enable-log-rotation',
  'strict-reconfig-check',
  'unsafe-no-fsync',
  'force-new-cluster',
  'client-cert-auth',
  'auto-tls',
  'peer-client-cert-auth',
  'peer-auto-tls',
  'peer-skip-client-san-verification',
  'socket-reuse-port',
  'socket-reuse-address',
  'initial-election-tick-advance',
  'compaction-hash-check',
  'enable-distributed-tracing',
  'discovery-insecure-transport',
  'discovery-insecure-skip-tls-verify',
  'enable-v2',
  'experimental-initial-corrupt-check',
  'experimental-compact-hash-check-enabled',
  'experimental-enable-lease-checkpoint',
  'experimental-enable-lease-checkpoint-persist',
  'experimental-memory-mlock',
  'experimental-peer-skip-client-san-verification',
  'experimental-stop-grpc-service-on-defrag',
];

export const SERVE_FLAGS: FlagNames = {
  names: new Set([
    ...USED_FLAGS.map(({ name }) => name),
    ...Object.keys(OLD_NAMES),
    ...Object.keys(IGNORED_FLAGS),
    ...Object.keys(REFUSED_FLAGS),
  ]),
  booleans: new Set(BOOLEANS),
};

/** The settings of `serve`, by flag name. A flag overrides its environment variable. */
export type Given = ReadonlyMap<string, GivenValue>;

/** The check of one flag, which throws a CliError for an invalid value. */
export type Check = (value: GivenValue, given: Given) => unknown;
