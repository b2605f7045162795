// A node's metrics, as plain numbers and in the OpenMetrics text format that Prometheus scrapes.

import type { NodeReport } from '../../replica/replica.ts';
import type { BackupCounts } from '../backups/timed-backups.ts';
import type { AnyStateMachine } from '../machine/state-machine.ts';
import type { KontikiNode } from '../node.ts';
import type { Meter } from './meter.ts';

type Kind = 'gauge' | 'counter';

const METRICS = {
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
} as const satisfies Record<string, readonly [Kind, string, string]>;

/** A node's metrics. Counters start at 0 with each process. */
export type Metrics = Readonly<Record<keyof typeof METRICS, number>>;

const NO_CHECKPOINTS = { checkpoints: 0, checkpointsFailed: 0, lastCheckpointTime: 0 };
const NO_BACKUPS: BackupCounts = { backups: 0, backupsFailed: 0, lastBackupTime: 0 };

export function metricsOf(report: NodeReport, meter: Meter, backups = NO_BACKUPS): Metrics {
  const { raft, links, logBytes, sessions, pendingProposals, pendingReads, ticksSkipped } = report;
  const { leaderChanges, proposals, proposalsFailed, proposalSeconds } = meter;
  const sum = (bytes: 'sentBytes' | 'receivedBytes') =>
    links.reduce((total, link) => total + link[bytes], 0);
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
    ticksSkipped,
    leaderChanges,
    proposals,
    proposalsFailed,
    proposalSeconds,
    sentBytes: sum('sentBytes'),
    receivedBytes: sum('receivedBytes'),
    ...backups,
    ...(report.checkpoints ?? NO_CHECKPOINTS),
  };
}

/** The media type of openMetrics(). */
export const OPEN_METRICS_TYPE = 'application/openmetrics-text; version=1.0.0; charset=utf-8';

/** Formats the metrics of one or more nodes of this process in the text format that Prometheus scrapes. */
export function openMetrics<M extends AnyStateMachine>(
  ...nodes: readonly KontikiNode<M>[]
): string {
  const numbers = nodes.map(node => ({ id: node.id, metrics: node.metrics() }));
  const lines = Object.entries(METRICS).flatMap(([key, [kind, name, help]]) => {
    const family = `kontiki_node_${name}`;
    const sample = kind === 'counter' ? `${family}_total` : family;
    const values = numbers.map(
      ({ id, metrics }) => `${sample}{node="${id}"} ${metrics[key as keyof Metrics]}`,
    );
    return [`# TYPE ${family} ${kind}`, `# HELP ${family} ${help}`, ...values];
  });
  return `${[...lines, '# EOF'].join('\n')}\n`;
}
