// Metrics in Prometheus' text format, under the names that etcd's dashboards and alerts read.

import type { DriverReport } from '../../../core/engine/driver/driver-types.ts';
import { differs } from '../../../core/members/auto-members.ts';
import { HEALTH_METRIC, levelsOf } from '../../../shared/health/metric.ts';
import { type Labels, MetricsText } from '../../../shared/health/metrics-text.ts';
import type { Verdict } from '../../../shared/health/report.ts';
import type { MethodStats, ServerStats } from '../../grpc/calls.ts';
import { statusName } from '../../grpc/status.ts';
import type { WatchHub } from '../../kv/watch/hub.ts';
import { alarmName } from '../access/alarm-table.ts';
import { hexId } from '../config/identity.ts';
import { API_VERSION, CLUSTER_VERSION } from '../config/version.ts';
import type { Member } from '../member/member.ts';

export function metricsText(member: Member): string {
  const text = new MetricsText();
  const report = member.driver.report();
  raftMetrics(text, member, report);
  declaredMetrics(text, member);
  storeMetrics(text, member);
  operationMetrics(text, member);
  linkMetrics(text, member, report);
  workMetrics(text, member);
  durationMetrics(text, member);
  accessMetrics(text, member);
  processMetrics(text, member);
  return text.toString();
}

function raftMetrics(text: MetricsText, member: Member, report: DriverReport): void {
  const { raft } = report;
  const gauge = (name: string, help: string, value: number) => text.one(name, 'gauge', help, value);
  gauge('etcd_server_has_leader', 'Whether a leader is known.', raft.leader === 0 ? 0 : 1);
  gauge('etcd_server_is_leader', 'Whether this member leads.', raft.role === 'leader' ? 1 : 0);
  const learner = raft.config.learners.includes(member.id);
  gauge('etcd_server_is_learner', 'Whether this member is a learner.', learner ? 1 : 0);
  gauge('etcd_server_proposals_committed_total', 'The commit index.', raft.commitIndex);
  gauge('etcd_server_proposals_applied_total', 'The applied index.', raft.appliedIndex);
  gauge('etcd_server_proposals_pending', 'Proposals without an answer.', report.pendingProposals);
  const { leaderChanges } = member.measures;
  const help = 'Leader changes seen by this member.';
  text.one('etcd_server_leader_changes_seen_total', 'counter', help, leaderChanges);
  text.metric('etcd_server_id', 'gauge', 'The id of this member.', [
    [{ server_id: hexId(member.members.shownId(member.id)) }, 1],
  ]);
  text.metric('etcd_server_version', 'gauge', 'The API version.', [
    [{ server_version: API_VERSION }, 1],
  ]);
  text.metric('etcd_cluster_version', 'gauge', 'The API version of the cluster.', [
    [{ cluster_version: CLUSTER_VERSION.replace(/\.\d+$/, '') }, 1],
  ]);
  const late = 'Times that this member, as the leader, was too busy to send heartbeats in time.';
  text.one(
    'etcd_server_heartbeat_send_failures_total',
    'counter',
    late,
    report.lateHeartbeats ?? 0,
  );
  gauge('kontiki_raft_term', 'The current term.', raft.currentTerm);
  gauge('kontiki_log_bytes', 'Bytes of the log on disk.', report.logBytes);
}

function declaredMetrics(text: MetricsText, { membership: { mismatch } }: Member): void {
  if (mismatch === null) return;
  const gauge = (name: string, help: string, value: number) => text.one(name, 'gauge', help, value);
  const { declared, absent, undeclared } = mismatch;
  gauge('kontiki_members_declared', 'Members in the declared list.', declared);
  gauge('kontiki_members_absent', 'Declared members that are not connected.', absent.length);
  gauge('kontiki_members_undeclared', 'Members that are not declared.', undeclared.length);
  const help = 'Whether the members, or the list of this member, differ from the declared list.';
  gauge('kontiki_members_mismatch', help, differs(mismatch) ? 1 : 0);
}

function storeMetrics(text: MetricsText, member: Member): void {
  const { totalBytes, inUseBytes } = member.size.get();
  const { store } = member.kv;
  const gauge = (name: string, help: string, value: number) => text.one(name, 'gauge', help, value);
  // Alerts compare this with the quota. Free pages of the file don't count there.
  gauge(
    'etcd_mvcc_db_total_size_in_bytes',
    'Database bytes that count toward the quota.',
    inUseBytes,
  );
  gauge('kontiki_db_file_bytes', 'Size of the file of the database.', totalBytes);
  gauge('etcd_mvcc_db_total_size_in_use_in_bytes', 'Database bytes in use.', inUseBytes);
  gauge('etcd_server_quota_backend_bytes', 'The quota.', member.config.quotaBackendBytes);
  gauge('etcd_debugging_mvcc_current_revision', 'The current revision.', store.revision);
  gauge('etcd_debugging_mvcc_compact_revision', 'The compacted revision.', store.compactRevision);
}

function operationMetrics(text: MetricsText, { kv, keyCount }: Member): void {
  const keys = keyCount.get();
  if (keys !== null)
    text.one('etcd_debugging_mvcc_keys_total', 'gauge', 'Keys in the store.', keys);
  const { counts } = kv.store;
  const counter = (name: string, help: string, value: number) =>
    text.one(name, 'counter', help, value);
  counter('etcd_mvcc_range_total', 'Ranges read by this member.', counts.ranges);
  counter('etcd_mvcc_put_total', 'Puts applied by this member.', counts.puts);
  counter('etcd_mvcc_delete_total', 'Deletions applied by this member.', counts.deletes);
  counter('etcd_mvcc_txn_total', 'Transactions run by this member.', counts.txns);
  counter('etcd_debugging_lease_granted_total', 'Leases granted.', counts.leasesGranted);
  counter('etcd_debugging_lease_renewed_total', 'Renewals of leases.', counts.leasesRenewed);
  counter('etcd_debugging_lease_revoked_total', 'Leases revoked or expired.', counts.leasesRevoked);
  counter('etcd_debugging_server_lease_expired_total', 'Leases expired.', counts.leasesExpired);
}

function linkMetrics(text: MetricsText, member: Member, { links }: DriverReport): void {
  const local = hexId(member.members.shownId(member.id));
  const up = links.filter(link => link.state === 'connected');
  text.metric(
    'etcd_network_active_peers',
    'gauge',
    'Connected peers.',
    up.map(({ id }) => [{ Local: local, Remote: hexId(member.members.shownId(id)) }, 1]),
  );
  text.metric(
    'etcd_network_peer_sent_bytes_total',
    'counter',
    'Bytes sent to a peer.',
    links.map(({ id, sentBytes }) => [{ To: hexId(member.members.shownId(id)) }, sentBytes]),
  );
  text.metric(
    'etcd_network_peer_received_bytes_total',
    'counter',
    'Bytes received from a peer.',
    links.map(({ id, receivedBytes }) => [
      { From: hexId(member.members.shownId(id)) },
      receivedBytes,
    ]),
  );
  text.metric(
    'etcd_network_peer_sent_failures_total',
    'counter',
    'Messages dropped on the way to a peer.',
    links.map(({ id, droppedMessages }) => [
      { To: hexId(member.members.shownId(id)) },
      droppedMessages,
    ]),
  );
}

function workMetrics(text: MetricsText, { work, admission }: Member): void {
  const waiting = 'Requests and responses queued in the scheduler.';
  text.one('kontiki_turn_waiting', 'gauge', waiting, work.waiting);
  const late = 'Writes that are queued because the disk or the store is behind.';
  text.one('kontiki_late_writes', 'gauge', late, admission.waiting);
  const deferred =
    'Requests and responses deferred because the time budget of an event loop turn was used up.';
  text.one('kontiki_turn_deferred_total', 'counter', deferred, work.deferred);
}

function durationMetrics(text: MetricsText, { measures, members }: Member): void {
  const { logSyncs, commits, roundTrips, calls, failedProposals, slowApplies } = measures;
  text.histograms('etcd_disk_wal_fsync_duration_seconds', 'Synced writes of the log.', [
    [{}, logSyncs],
  ]);
  text.histograms('etcd_disk_backend_commit_duration_seconds', 'Commits of the database.', [
    [{}, commits],
  ]);
  text.histograms(
    'etcd_network_peer_round_trip_time_seconds',
    'Pings of a peer.',
    [...roundTrips].map(([id, pings]) => [{ To: hexId(members.shownId(id)) }, pings]),
  );
  text.histograms(
    'grpc_server_handling_seconds',
    'Unary calls: a sample under load, all with --metrics=extensive.',
    [...calls].map(([path, times]) => [methodLabels({ path, kind: 'unary' }), times]),
  );
  text.one(
    'etcd_server_proposals_failed_total',
    'counter',
    "Clients' writes that failed.",
    failedProposals,
  );
  text.one('etcd_server_slow_apply_total', 'counter', 'Batches that were slow.', slowApplies);
}

function accessMetrics(text: MetricsText, { gate, alarms }: Member): void {
  const { revision } = gate.accounts.settings;
  text.one('etcd_debugging_auth_revision', 'gauge', 'Changes of users and roles.', revision);
  text.metric(
    'etcd_debugging_server_alarms',
    'gauge',
    'Alarms that are on.',
    alarms
      .all()
      .map(({ memberId, alarm }) => [
        { alarm_type: alarmName(alarm), server_id: hexId(memberId) },
        1,
      ]),
  );
  if (gate.audit === null) return;
  const { written, dropped, failures } = gate.audit.queue.counts;
  text.one('kontiki_audit_lines_total', 'counter', 'Lines in the audit log.', written);
  text.one(
    'kontiki_audit_dropped_total',
    'counter',
    'Audit lines dropped because the queue was full.',
    dropped,
  );
  text.one('kontiki_audit_failures_total', 'counter', 'Failed writes to the audit log.', failures);
}

function processMetrics(text: MetricsText, { host }: Member): void {
  const { memoryBytes, startedAtMs, cpuSeconds, openDescriptors, descriptorsMax } =
    host.processUsage();
  text.one('process_resident_memory_bytes', 'gauge', 'Resident memory.', memoryBytes);
  text.one('process_cpu_seconds_total', 'counter', 'CPU time.', cpuSeconds);
  text.one('process_start_time_seconds', 'gauge', 'Start time.', startedAtMs / 1000);
  text.one('process_open_fds', 'gauge', 'Open file descriptors.', openDescriptors);
  text.one('process_max_fds', 'gauge', 'Maximum number of open file descriptors.', descriptorsMax);
}

export function grpcMetricsText(stats: ServerStats): string {
  const { bytesIn, bytesOut, methods, heldBytes, heldBytesMax } = stats;
  const text = new MetricsText();
  text.one('kontiki_held_bytes', 'gauge', 'Bytes held in memory for clients.', heldBytes);
  const bound = 'Limit of held bytes. Above it, the client that holds the most is disconnected.';
  text.one('kontiki_held_bytes_max', 'gauge', bound, heldBytesMax);
  text.one('etcd_network_client_grpc_received_bytes_total', 'counter', 'Bytes in.', bytesIn);
  text.one('etcd_network_client_grpc_sent_bytes_total', 'counter', 'Bytes out.', bytesOut);
  const started = methods.map((m): [Labels, number] => [methodLabels(m), m.started]);
  text.metric('grpc_server_started_total', 'counter', 'Calls begun.', started);
  const handled = methods.flatMap(m =>
    m.handled.map((n, code): [Labels, number] => [
      { ...methodLabels(m), grpc_code: statusName(code) },
      n,
    ]),
  );
  text.metric('grpc_server_handled_total', 'counter', 'Calls ended, by code.', handled);
  return text.toString();
}

export function socketMetricsText({
  taken,
  max,
  refused,
}: Readonly<Record<'taken' | 'max' | 'refused', number>>): string {
  const text = new MetricsText();
  text.one('kontiki_client_connections', 'gauge', 'Open connections of clients.', taken);
  const bound =
    'Limit of client connections, which reserves file descriptors for the log and the peers.';
  text.one('kontiki_client_connections_max', 'gauge', bound, max);
  const turned = 'Client connections refused at the limit.';
  text.one('kontiki_client_connections_refused_total', 'counter', turned, refused);
  return text.toString();
}

export function watchMetricsText({ size, slow, queuedBytes }: WatchHub, streams: number): string {
  const text = new MetricsText();
  const gauge = (name: string, help: string, value: number) => text.one(name, 'gauge', help, value);
  gauge('etcd_debugging_mvcc_watch_stream_total', 'Open streams of watches.', streams);
  gauge('etcd_debugging_mvcc_watcher_total', 'Watches.', size);
  gauge(
    'etcd_debugging_mvcc_slow_watcher_total',
    'Watches that are behind the current revision.',
    slow,
  );
  const queued =
    'Bytes of events queued for watches, each counted once. Beyond a limit, watches read from the history.';
  gauge('kontiki_watch_queued_bytes', queued, queuedBytes);
  return text.toString();
}

const GRPC_TYPES = {
  unary: 'unary',
  serverStream: 'server_stream',
  clientStream: 'client_stream',
  bidi: 'bidi_stream',
} as const;

function methodLabels({ path, kind }: Pick<MethodStats, 'path' | 'kind'>): Labels {
  const [, service = '', method = ''] = path.split('/');
  return { grpc_method: method, grpc_service: service, grpc_type: GRPC_TYPES[kind] };
}

export function healthMetricsText(verdict: Verdict): string {
  const text = new MetricsText();
  const levels = levelsOf('server', verdict.problems);
  text.metric(
    HEALTH_METRIC.name,
    'gauge',
    HEALTH_METRIC.help,
    levels.map(([problem, level]) => [{ problem }, level]),
  );
  return text.toString();
}
