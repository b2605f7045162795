// The flags of etcd that have another name, no effect, or are refused. docs/reference/etcd.md lists the missing and refused ones.

import { usageError } from '../terminal/report.ts';
import type { GivenValue } from './go-flags.ts';

function because(why: string, ...names: string[]): Record<string, string> {
  return Object.fromEntries(names.map(name => [name, why]));
}

const FORMERLY_EXPERIMENTAL = [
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

/** Maps each old flag name to its current name. */
export const OLD_NAMES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(FORMERLY_EXPERIMENTAL.map(name => [`experimental-${name}`, name])),
  'log-output': 'log-outputs',
};

/** Flags that Kontiki does not need. Ignoring them loses nothing. */
const NEEDLESS_FLAGS = {
  ...because('the log is compacted after each snapshot', 'max-wals'),
  ...because('the newest snapshots are kept', 'max-snapshots'),
  ...because(
    'the server never connects to itself as a client',
    'client-cert-file',
    'client-key-file',
  ),
  ...because('log lines are always structured', 'logger'),
  ...because('writes are always synced', 'unsafe-no-fsync'),
  ...because(
    'corruption checks and lease checkpoints are always on; the other gates tune etcd internals',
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
    'the operating system detects dead connections',
    'grpc-keepalive-min-time',
    'grpc-keepalive-interval',
    'grpc-keepalive-timeout',
  ),
  ...because(
    'members ping each other, and keep a slow connection while it makes progress',
    'raft-read-timeout',
    'raft-write-timeout',
  ),
  ...because('address reuse is always on', 'socket-reuse-address'),
  ...because('the first election is already fast', 'initial-election-tick-advance'),
  ...because(
    'the database schedules its own commits',
    'backend-batch-interval',
    'backend-batch-limit',
  ),
  ...because(
    'the database is not bbolt',
    'backend-bbolt-freelist-type',
    'experimental-txn-mode-write-with-shared-buffer',
  ),
  ...because('compaction paces itself', 'compaction-batch-limit', 'compaction-sleep-interval'),
  ...because(
    'the database is defragmented while the server runs',
    'bootstrap-defrag-threshold-megabytes',
  ),
  ...because('downgrades are not supported', 'downgrade-check-time'),
  ...because(
    'leases are checkpointed by the server itself',
    'experimental-enable-lease-checkpoint',
    'experimental-enable-lease-checkpoint-persist',
  ),
  ...because('clients are served at once', 'experimental-wait-cluster-ready-timeout'),
  ...because(
    'the server keeps serving during defragmentation',
    'experimental-stop-grpc-service-on-defrag',
  ),
  ...because('there is no v2 API', 'v2-deprecation'),
  ...because(
    'it names Go packages of etcd; --log-level applies to all lines',
    'log-package-levels',
  ),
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
    'etcd ignores it too',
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

/** Flags for features that Kontiki lacks, and that a server can run without. */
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

/** All ignored flags, each with the reason that is logged when it is set. */
export const IGNORED_FLAGS: Readonly<Record<string, string>> = {
  ...NEEDLESS_FLAGS,
  ...MISSING_FLAGS,
};

export interface RefusedFlag {
  readonly why: string;
  /** Values that leave the feature off and are therefore accepted. */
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
    "the names in members' certificates are always checked: otherwise a stolen certificate could impersonate any member",
    OFF,
    'peer-skip-client-san-verification',
  ),
  ...refuse(
    'a member uses --peer-cert-file for both incoming and outgoing peer connections',
    NOTHING,
    ...['peer-client-cert-file', 'peer-client-key-file'],
  ),
  ...refuse('it is --peer-trusted-ca-file now', NOTHING, 'peer-ca-file'),
  ...refuse('it is --trusted-ca-file now', NOTHING, 'ca-file'),
  ...refuse(
    'not supported: use kontiki recover, which first reports what would be lost',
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
