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
    brief: 'Settings in YAML, in the place of flags and variables',
  },
  { name: 'name', placeholder: 'NAME', brief: 'Name of this member [default]' },
  { name: 'data-dir', placeholder: 'DIR', brief: 'Where the data is [NAME.etcd]' },
  {
    name: 'wal-dir',
    placeholder: 'DIR',
    brief: 'Where a new member keeps its log [with the data]',
  },
  {
    name: 'listen-client-urls',
    placeholder: 'URLS',
    brief: 'Where to serve clients [http://localhost:2379]',
  },
  {
    name: 'advertise-client-urls',
    placeholder: 'URLS',
    brief: 'What clients are told [--listen-client-urls]',
  },
  {
    name: 'listen-peer-urls',
    placeholder: 'URLS',
    brief: 'Where to serve the other members [http://localhost:2380]',
  },
  {
    name: 'initial-advertise-peer-urls',
    placeholder: 'URLS',
    brief: 'What members are told [that of --initial-cluster, or --listen-peer-urls]',
  },
  {
    name: 'initial-cluster',
    placeholder: 'N=URL,..',
    brief: 'All members of a new cluster [this one alone]',
  },
  { name: 'discovery-srv', placeholder: 'DOMAIN', brief: 'Its SRV records name the members' },
  {
    name: 'discovery-srv-name',
    placeholder: 'NAME',
    brief: 'A suffix of the service in those records',
  },
  {
    name: 'initial-cluster-state',
    placeholder: 'STATE',
    brief: 'new: founds a cluster; existing: only joins one [new]',
  },
  {
    name: 'initial-cluster-token',
    placeholder: 'TOKEN',
    brief: 'Tells clusters apart that have the same URLS [etcd-cluster]',
  },
  {
    name: 'listen-metrics-urls',
    placeholder: 'URLS',
    brief: 'More listeners for /metrics and the health endpoints',
  },
  {
    name: 'listen-client-http-urls',
    placeholder: 'URLS',
    brief: 'The same, and the JSON gateway if --enable-grpc-gateway is given',
  },
  {
    name: 'enable-grpc-gateway',
    placeholder: '',
    brief: 'Serve the API as JSON under /v3/ [true]',
  },
  { name: 'cors', placeholder: 'ORIGINS', brief: 'Sites whose pages may call it, or * [none]' },
  { name: 'host-whitelist', placeholder: 'NAMES', brief: 'Host names that plain HTTP may use [*]' },
  {
    name: 'metrics',
    placeholder: 'KIND',
    brief: 'basic times a sample of calls, extensive all [basic]',
  },
  { name: 'cert-file', placeholder: 'FILE', brief: 'Certificate for https URLs of clients, PEM' },
  { name: 'key-file', placeholder: 'FILE', brief: 'Its private key, PEM' },
  {
    name: 'trusted-ca-file',
    placeholder: 'FILE',
    brief: 'Serve only clients with a certificate of this authority',
  },
  { name: 'client-cert-auth', placeholder: '', brief: 'Its common name is the user [false]' },
  { name: 'client-crl-file', placeholder: 'FILE', brief: 'Certificates that are revoked' },
  {
    name: 'client-cert-allowed-hostname',
    placeholder: 'NAMES',
    brief: 'Serve only certificates that are valid for one of these hosts',
  },
  { name: 'auto-tls', placeholder: '', brief: 'Make a certificate for https URLs [false]' },
  { name: 'self-signed-cert-validity', placeholder: 'YEARS', brief: 'How long it is valid [1]' },
  { name: 'cipher-suites', placeholder: 'NAMES', brief: 'For TLS 1.2 [those of Node.js]' },
  { name: 'tls-min-version', placeholder: 'VERSION', brief: 'TLS1.2 or TLS1.3 [TLS1.2]' },
  { name: 'tls-max-version', placeholder: 'VERSION', brief: 'TLS1.2 or TLS1.3 [TLS1.3]' },
  {
    name: 'peer-secret-file',
    placeholder: 'FILE',
    brief: 'Protects what members say by a secret that all of them have',
  },
  { name: 'peer-cert-file', placeholder: 'FILE', brief: 'The same by certificates, PEM' },
  { name: 'peer-key-file', placeholder: 'FILE', brief: 'Private key of this member, PEM' },
  { name: 'peer-trusted-ca-file', placeholder: 'FILE', brief: 'Who vouches for the members' },
  { name: 'peer-client-cert-auth', placeholder: '', brief: 'Always so with certificates' },
  {
    name: 'peer-auto-tls',
    placeholder: '',
    brief: 'Members make keys, and know each other from first contact [false]',
  },
  { name: 'peer-crl-file', placeholder: 'FILE', brief: 'Certificates that are revoked' },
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
    name: 'allow-insecure-peers',
    placeholder: '',
    brief: 'Only members can reach their URLs: no warning [false]',
  },
  {
    name: 'auth-token',
    placeholder: 'KIND',
    brief: 'simple, or jwt,sign-method=RS256,priv-key=FILE,ttl=5m [simple]',
  },
  {
    name: 'auth-token-ttl',
    placeholder: 'SECONDS',
    brief: 'How long an unused simple token lasts [300]',
  },
  { name: 'bcrypt-cost', placeholder: 'N', brief: 'Of hashing a password, 4 to 31 [10]' },
  {
    name: 'audit-log',
    placeholder: 'FILE',
    brief: 'Write a line for each change: who, from where, which key',
  },
  { name: 'audit-log-maxsize', placeholder: 'MIB', brief: 'Begin a new file at this size [100]' },
  { name: 'audit-log-maxbackups', placeholder: 'N', brief: 'Older files that are kept [9]' },
  { name: 'heartbeat-interval', placeholder: 'MS', brief: 'Between heartbeats [100]' },
  { name: 'election-timeout', placeholder: 'MS', brief: 'Silence before an election [1000]' },
  { name: 'snapshot-count', placeholder: 'N', brief: 'Entries between snapshots [10000]' },
  {
    name: 'snapshot-catchup-entries',
    placeholder: 'N',
    brief: 'Entries kept for slow followers [5000]',
  },
  { name: 'quota-backend-bytes', placeholder: 'N', brief: 'Most bytes in use [0: 2 GiB]' },
  {
    name: 'auto-compaction-retention',
    placeholder: 'TIME',
    brief: 'History that is kept: 30m, 8h; 8 is 8h [0: all of it]',
  },
  {
    name: 'auto-compaction-mode',
    placeholder: 'MODE',
    brief: 'periodic, or revision: the retention is a number of revisions [periodic]',
  },
  { name: 'max-learners', placeholder: 'N', brief: 'Members that do not vote [1]' },
  { name: 'max-txn-ops', placeholder: 'N', brief: 'Operations in a transaction [128]' },
  { name: 'max-request-bytes', placeholder: 'N', brief: 'Largest request [1572864]' },
  {
    name: 'max-concurrent-streams',
    placeholder: 'N',
    brief: 'Calls under way on a connection [4294967295]',
  },
  {
    name: 'watch-progress-notify-interval',
    placeholder: 'TIME',
    brief: 'How often idle watches hear of progress [10m]',
  },
  { name: 'pre-vote', placeholder: '', brief: 'Ask before an election [true]' },
  {
    name: 'strict-reconfig-check',
    placeholder: '',
    brief: 'Refuse changes of members that cost the majority [true]',
  },
  {
    name: 'warning-unary-request-duration',
    placeholder: 'TIME',
    brief: 'Log calls that take longer [300ms]',
  },
  {
    name: 'warning-apply-duration',
    placeholder: 'TIME',
    brief: 'Log batches that take longer to apply [100ms]',
  },
  { name: 'log-format', placeholder: 'FORMAT', brief: 'json or console [json]' },
  { name: 'log-level', placeholder: 'LEVEL', brief: 'debug, info, warn or error [info]' },
  {
    name: 'log-outputs',
    placeholder: 'WHERE',
    brief: 'A list of stderr, stdout and files [stderr]',
  },
  { name: 'debug', placeholder: '', brief: 'The log level debug [false]' },
  {
    name: 'enable-log-rotation',
    placeholder: '',
    brief: 'Begin a new log file when one is full [false]',
  },
  {
    name: 'log-rotation-config-json',
    placeholder: 'JSON',
    brief: 'maxsize (MiB), maxage (days), maxbackups, localtime, compress',
  },
];

const BOOLEANS = [
  'allow-insecure-peers',
  'debug',
  'memory-mlock',
  'experimental-enable-distributed-tracing',
  'experimental-txn-mode-write-with-shared-buffer',
  'pre-vote',
  'enable-pprof',
  'enable-grpc-gateway',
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

/** What `serve` was told: values by flag name, a flag beating its variable. */
export type Given = ReadonlyMap<string, GivenValue>;
