// The flags that are read from ETCD_* as well as KONTIKI_*. Any other flag is read from KONTIKI_* only: operators keep
// their own ETCD_* variables in a server's environment, and a new flag must not give one of those a meaning.

import { IGNORED_FLAGS, OLD_NAMES, REFUSED_FLAGS } from './other-flags.ts';

/** The flags of etcd that have an effect here. */
const ETCD_FLAGS = `
  advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention auto-tls
  bcrypt-cost cert-file cipher-suites client-cert-allowed-hostname client-cert-auth client-crl-file config-file cors
  data-dir debug discovery-srv discovery-srv-name election-timeout enable-grpc-gateway enable-log-rotation
  heartbeat-interval host-whitelist initial-advertise-peer-urls initial-cluster initial-cluster-state
  initial-cluster-token key-file listen-client-http-urls listen-client-urls listen-metrics-urls listen-peer-urls
  log-format log-level log-outputs log-rotation-config-json max-concurrent-streams max-learners max-request-bytes
  max-txn-ops metrics name peer-auto-tls peer-cert-allowed-cn peer-cert-allowed-hostname peer-cert-file
  peer-client-cert-auth peer-crl-file peer-key-file peer-trusted-ca-file pre-vote quota-backend-bytes
  self-signed-cert-validity snapshot-catchup-entries snapshot-count strict-reconfig-check tls-max-version
  tls-min-version trusted-ca-file wal-dir warning-apply-duration warning-unary-request-duration
  watch-progress-notify-interval`;

/** Kontiki's own flags that read ETCD_* too. This list is frozen. */
const OWN_FLAGS = `
  allow-insecure-peers audit-log audit-log-maxbackups audit-log-maxsize auto-defrag auto-members auto-repair
  backup-command backup-command-timeout backup-dir backup-keep backup-schedule backup-time-zone peer-secret-file
  recover-from refuse-empty-cluster ui ui-actions`;

const namesIn = (list: string): string[] => list.trim().split(/\s+/);

const KNOWN_TO_ETCD: ReadonlySet<string> = new Set([
  ...namesIn(ETCD_FLAGS),
  ...[OLD_NAMES, IGNORED_FLAGS, REFUSED_FLAGS].flatMap(table => Object.keys(table)),
]);

export function isFlagOfEtcd(name: string): boolean {
  return KNOWN_TO_ETCD.has(name);
}

export const FLAGS_WITH_ETCD_VARIABLE: ReadonlySet<string> = new Set([
  ...KNOWN_TO_ETCD,
  ...namesIn(OWN_FLAGS),
]);
