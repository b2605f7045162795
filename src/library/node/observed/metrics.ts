// A node's metrics, as plain numbers, with their names and descriptions for Prometheus.

import type { NodeReport } from '../../../core/replica/replica.ts';
import type { LockCounts } from '../../../shared/coordination/locks/log-locks.ts';
import type { BackupCounts } from '../backups/timed-backups.ts';
import type { Meter } from './meter.ts';
import type { ScheduleMetrics } from './schedule-meter.ts';

export type Definition = readonly [kind: 'gauge' | 'counter', name: string, help: string];

export const METRICS = {
  hasLeader: ['gauge', 'has_leader', 'Whether a leader is known.'],
  isLeader: ['gauge', 'is_leader', 'Whether this node is the leader.'],
  term: ['gauge', 'term', 'The current term.'],
  commitIndex: [
    'gauge',
    'commit_index',
    'The index of the last entry that is known to be committed.',
  ],
  appliedIndex: ['gauge', 'applied_index', 'The index of the last applied entry.'],
  logBytes: ['gauge', 'log_bytes', 'Bytes of the log on disk.'],
  sessions: ['gauge', 'sessions', 'Open client sessions.'],
  peersConnected: ['gauge', 'peers_connected', 'Peers that this node is connected to.'],
  pendingProposals: ['gauge', 'pending_proposals', 'Proposals in flight.'],
  pendingReads: ['gauge', 'pending_reads', 'Reads in flight.'],
  leaderChanges: ['counter', 'leader_changes', 'Changes of leadership that this node has seen.'],
  proposals: ['counter', 'proposals', 'Completed proposals, successful or not.'],
  proposalsFailed: ['counter', 'proposals_failed', 'Proposals that were refused or failed.'],
  proposalSeconds: [
    'counter',
    'proposal_seconds',
    'The total duration of all completed proposals.',
  ],
  ticksSkipped: ['counter', 'ticks_skipped', 'Ticks skipped because the event loop was blocked.'],
  sentBytes: ['counter', 'sent_bytes', 'Bytes sent to other nodes.'],
  receivedBytes: ['counter', 'received_bytes', 'Bytes received from other nodes.'],
  backups: ['counter', 'backups', 'Timed backups that this node has saved.'],
  backupsFailed: ['counter', 'backups_failed', 'Timed backups that failed on this node.'],
  backupOverdueSeconds: [
    'gauge',
    'backup_overdue_seconds',
    'The time for which a timed backup has been due, once that is over half of `backups.timeoutMs`; otherwise 0.',
  ],
  lastSegmentTime: [
    'gauge',
    'last_segment_timestamp_seconds',
    'The latest time that the continuous backup can restore, in seconds since 1970; 0 if none is confirmed. The leader checks it, so take the highest of all nodes.',
  ],
  lastBackupTime: [
    'gauge',
    'last_backup_timestamp_seconds',
    "The time of the cluster's last good timed backup, in seconds since 1970; 0 if none is known.",
  ],
  checkpoints: ['counter', 'checkpoints', 'Checkpoints that this instance has saved.'],
  checkpointsFailed: [
    'counter',
    'checkpoints_failed',
    'Checkpoints that this instance could not save.',
  ],
  lastCheckpointTime: [
    'gauge',
    'last_checkpoint_timestamp_seconds',
    'When this instance last saved a checkpoint, in seconds since 1970; 0 if it never has.',
  ],
  locksHeld: ['gauge', 'locks_held', 'Locks and elections that this node holds.'],
  locksWaiting: ['gauge', 'locks_waiting', 'Locks and elections that this node waits for.'],
  locksAcquired: ['counter', 'locks_acquired', 'Locks and elections that this node has acquired.'],
  locksRefused: ['counter', 'locks_refused', 'Calls of lock() that did not get the lock in time.'],
  locksLost: ['counter', 'locks_lost', 'Locks and elections that were lost before their release.'],
  lockWaitSeconds: ['counter', 'lock_wait_seconds', 'The total wait for all acquired locks.'],
  keysForgotten: [
    'counter',
    'keys_forgotten',
    'Idempotency keys that were dropped before 24 hours.',
  ],
  statePassSeconds: [
    'gauge',
    'state_pass_seconds',
    'The duration of the last comparison of the whole state; 0 if there was none.',
  ],
  statementSeconds: [
    'counter',
    'statement_seconds',
    'The time for which SQL statements have blocked the event loop.',
  ],
  transactions: [
    'counter',
    'transactions',
    'Transactions and single writes whose wait for the write lock has ended.',
  ],
  writeLockWaitSeconds: ['counter', 'write_lock_wait_seconds', 'The total of those waits.'],
  databaseBytes: ['gauge', 'database_bytes', 'Bytes of the SQLite database and its WAL on disk.'],
} as const satisfies Record<string, Definition>;

export const SCHEDULE_METRICS = {
  runs: ['counter', 'runs', 'Attempts that have ended on this node.'],
  runsFailed: ['counter', 'runs_failed', 'Attempts on this node that threw or timed out.'],
  runSeconds: ['counter', 'run_seconds', 'The total duration of those attempts.'],
  latenessSeconds: ['counter', 'lateness_seconds', 'The total time from due time to start.'],
  running: ['gauge', 'running', 'Attempts in progress on this node.'],
  lastSuccessTime: [
    'gauge',
    'last_success_timestamp_seconds',
    'The end of the last successful run on any node; 0 if none is known.',
  ],
  lastRunFailed: ['gauge', 'last_run_failed', 'Whether the last run failed after all retries.'],
  overdueSeconds: ['gauge', 'overdue_seconds', 'The time since the oldest unfinished run was due.'],
  isPaused: ['gauge', 'paused', 'Whether the schedule is paused.'],
  lacksFunction: [
    'gauge',
    'lacks_function',
    'Whether a run is due that no node has a function for.',
  ],
} as const satisfies Record<Exclude<keyof ScheduleMetrics, 'schedule'>, Definition>;

/** A node's metrics. Counters start at 0 with each process. */
export type Metrics = Readonly<Record<keyof typeof METRICS, number>>;

const NO_CHECKPOINTS = { checkpoints: 0, checkpointsFailed: 0, lastCheckpointTime: 0 };
const NO_BACKUPS: BackupCounts = {
  backups: 0,
  backupsFailed: 0,
  lastBackupTime: 0,
  lastSegmentTime: 0,
  backupOverdueSeconds: 0,
};

export function metricsOf(
  report: NodeReport,
  meter: Meter,
  counts: LockCounts &
    Pick<
      Metrics,
      | 'keysForgotten'
      | 'statePassSeconds'
      | 'statementSeconds'
      | 'transactions'
      | 'writeLockWaitSeconds'
      | 'databaseBytes'
    >,
  backups = NO_BACKUPS,
): Metrics {
  const { raft, links, logBytes, sessions, pendingProposals, pendingReads, ticksSkipped } = report;
  const { leaderChanges, proposals, proposalsFailed, proposalSeconds } = meter;
  const sum = (bytes: 'sentBytes' | 'receivedBytes') =>
    meter.totals[bytes].update(links.map(link => [link.id, link[bytes]]));
  // A stopped node's last view of the cluster is out of date.
  const runs = report.state === 'running';
  return {
    hasLeader: runs && raft.leader !== 0 ? 1 : 0,
    isLeader: runs && raft.role === 'leader' ? 1 : 0,
    term: raft.currentTerm,
    commitIndex: raft.commitIndex,
    appliedIndex: raft.appliedIndex,
    peersConnected: runs ? links.filter(({ state }) => state === 'connected').length : 0,
    logBytes,
    sessions,
    pendingProposals,
    pendingReads,
    // An instance counts from zero with each replica.
    ticksSkipped: meter.totals.ticksSkipped.update([[raft.id, ticksSkipped]]),
    leaderChanges,
    proposals,
    proposalsFailed,
    proposalSeconds,
    sentBytes: sum('sentBytes'),
    receivedBytes: sum('receivedBytes'),
    ...backups,
    ...(report.checkpoints ?? NO_CHECKPOINTS),
    ...counts,
  };
}
