// The flags of etcd that have another name, no effect, or are refused. docs/reference/etcd.md has the same table.

import { usageError } from '../terminal/report.ts';
import type { GivenValue } from './go-flags.ts';

function because(why: string, ...names: string[]): Record<string, string> {
  return Object.fromEntries(names.map(name => [name, why]));
}

const ONCE_EXPERIMENTAL = [
  'max-learners',
  'backend-bbolt-freelist-type',
  'bootstrap-defrag-threshold-megabytes',
  'compact-hash-check-time',
  'compaction-batch-limit',
  'compaction-sleep-interval',
  'corrupt-check-time',
  'distributed-tracing-address',
  'distributed-tracing-instance-id',
  'distributed-tracing-sampling-rate',
  'distributed-tracing-service-name',
  'downgrade-check-time',
  'enable-distributed-tracing',
  'peer-skip-client-san-verification',
  'snapshot-catchup-entries',
  'warning-apply-duration',
  'warning-unary-request-duration',
  'watch-progress-notify-interval',
];

/** Today's name for each older one. */
export const OLD_NAMES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(ONCE_EXPERIMENTAL.map(name => [`experimental-${name}`, name])),
  'log-output': 'log-outputs',
};

/** Nothing is lost without these. */
const NEEDLESS_FLAGS = {
  ...because('the log is trimmed behind each snapshot', 'max-wals'),
  ...because('the newest snapshots are kept', 'max-snapshots'),
  ...because('this server is no client of itself', 'client-cert-file', 'client-key-file'),
  ...because('log lines are always structured', 'logger'),
  ...because('writes are always synced', 'unsafe-no-fsync'),
  ...because(
    'checks of the data and checkpoints of leases are always on; other gates tune the inside of etcd',
    'feature-gates',
  ),
  ...because(
    'log and snapshots carry checksums, and members always compare their stores',
    'corrupt-check-time',
    'compact-hash-check-time',
    'compaction-hash-check',
    'compaction-hash-check-time',
    'experimental-initial-corrupt-check',
    'experimental-compact-hash-check-enabled',
  ),
  ...because(
    'connections are watched by the system',
    'grpc-keepalive-min-time',
    'grpc-keepalive-interval',
    'grpc-keepalive-timeout',
  ),
  ...because(
    'members ping each other, and keep a slow link as long as it moves',
    'raft-read-timeout',
    'raft-write-timeout',
  ),
  ...because('addresses can always be used again', 'socket-reuse-address'),
  ...because('elections are quick anyway', 'initial-election-tick-advance'),
  ...because(
    'the database has a schedule of its own',
    'backend-batch-interval',
    'backend-batch-limit',
  ),
  ...because(
    'the database is not bbolt',
    'backend-bbolt-freelist-type',
    'experimental-txn-mode-write-with-shared-buffer',
  ),
  ...because(
    'compaction has a schedule of its own',
    'compaction-batch-limit',
    'compaction-sleep-interval',
  ),
  ...because('the database reuses its space', 'bootstrap-defrag-threshold-megabytes'),
  ...because('there are no downgrades', 'downgrade-check-time'),
  ...because(
    'leases are checkpointed by the server itself',
    'experimental-enable-lease-checkpoint',
    'experimental-enable-lease-checkpoint-persist',
  ),
  ...because('clients are served at once', 'experimental-wait-cluster-ready-timeout'),
  ...because('the server goes on while it defragments', 'experimental-stop-grpc-service-on-defrag'),
  ...because('there is no v2 API', 'v2-deprecation'),
  ...because('it names packages of etcd; --log-level holds for all lines', 'log-package-levels'),
  ...because(
    'it tunes the proxy mode, which is off',
    'proxy-dial-timeout',
    'proxy-failure-wait',
    'proxy-read-timeout',
    'proxy-refresh-interval',
    'proxy-write-timeout',
  ),
  ...because(
    'it tunes discovery, which is off',
    'discovery-proxy',
    'discovery-fallback',
    'discovery-dial-timeout',
    'discovery-request-timeout',
    'discovery-keepalive-time',
    'discovery-keepalive-timeout',
    'discovery-cert',
    'discovery-key',
    'discovery-cacert',
    'discovery-user',
    'discovery-password',
    'discovery-insecure-transport',
    'discovery-insecure-skip-tls-verify',
  ),
  ...because(
    'etcd passes over it, too',
    'cluster-active-size',
    'cluster-remove-delay',
    'cluster-sync-interval',
    'max-result-buffer',
    'max-retry-attempts',
    'peer-heartbeat-interval',
    'peer-election-timeout',
    'retry-interval',
  ),
};

/** These ask for something that Kontiki lacks. Released commands with them start, so they can't be refused. */
export const MISSING_FLAGS: Readonly<Record<string, string>> = {
  ...because('Node.js has its own profiler: node --cpu-prof', 'enable-pprof'),
  ...because('ports are never shared', 'socket-reuse-port'),
  ...because(
    'traces are not exported',
    'enable-distributed-tracing',
    'distributed-tracing-address',
    'distributed-tracing-service-name',
    'distributed-tracing-instance-id',
    'distributed-tracing-sampling-rate',
  ),
  ...because('memory is not locked', 'experimental-memory-mlock'),
  ...because('there is no v2 API', 'enable-v2'),
};

/** Each with the reason that is logged when it is given. */
export const IGNORED_FLAGS: Readonly<Record<string, string>> = {
  ...NEEDLESS_FLAGS,
  ...MISSING_FLAGS,
};

export interface RefusedFlag {
  readonly why: string;
  /** Values by which nothing would change. */
  readonly harmless: ReadonlySet<string>;
}

const OFF = new Set(['', 'false', '0', 'f', 'F', 'FALSE', 'False']);
const NOTHING = new Set(['']);

const refuse = (why: string, harmless: ReadonlySet<string>, ...names: string[]) =>
  names.map(name => [name, { why, harmless }] as const);

const NO_DISCOVERY =
  'discovery is not supported: name all members in --initial-cluster, or in DNS (--discovery-srv)';

export const REFUSED_FLAGS: Readonly<Record<string, RefusedFlag>> = Object.fromEntries([
  ...refuse(
    "the names in members' certificates are always checked: one that is stolen would speak for all",
    OFF,
    'peer-skip-client-san-verification',
  ),
  ...refuse(
    'a member shows the certificate of --peer-cert-file wherever it talks to another',
    NOTHING,
    ...['peer-client-cert-file', 'peer-client-key-file'],
  ),
  ...refuse('it is --peer-trusted-ca-file now', NOTHING, 'peer-ca-file'),
  ...refuse('it is --trusted-ca-file now', NOTHING, 'ca-file'),
  ...refuse(
    'a new cluster is never forced from old data: kontiki recover does it, and says first what is lost',
    OFF,
    'force-new-cluster',
  ),
  ...refuse(NO_DISCOVERY, NOTHING, 'discovery', 'discovery-token', 'discovery-endpoints'),
  ...refuse(
    "Node.js can't lock the database in memory: reserve memory for the service instead (MemoryMin= of systemd)",
    OFF,
    'memory-mlock',
  ),
  ...refuse('there is no v2 API', NOTHING, 'experimental-enable-v2v3'),
  ...refuse('there is no proxy mode', new Set(['', 'off']), 'proxy'),
]);

/** Throws a CliError if the value asks for something that is refused. */
export function checkSupported(name: string, { text, source }: GivenValue): void {
  const refused = REFUSED_FLAGS[name];
  if (refused === undefined || refused.harmless.has(text)) return;
  throw usageError(`${source}: ${refused.why}.`);
}
