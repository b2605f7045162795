// A cluster's problems, verdict and report. The console's API and `kontiki status -o json` publish these shapes.

import type {
  Impact,
  LinkStatus,
  MemberRole,
  StatementCost,
} from '../../core/base/member-status.ts';
import type { ApplicationStatus } from './application.ts';

export type ProblemName =
  | 'NO_QUORUM'
  | 'NO_LEADER'
  | 'NOT_JOINED'
  | 'MEMBER_STOPPED'
  | 'MEMBER_UNREACHABLE'
  | 'LINK_DOWN'
  | 'LINK_ONE_WAY'
  | 'MEMBER_LAGGING'
  | 'MEMBER_ERROR'
  | 'LEADER_FLAPPING'
  | 'DISK_STALLED'
  | 'WRITES_STALLED'
  | 'DATABASE_FULL'
  | 'DATABASE_NEARLY_FULL'
  | 'DISK_NEARLY_FULL'
  | 'CLOCK_SKEW'
  | 'DATA_DIVERGED'
  | 'SET_ASIDE_UNVERIFIED'
  | 'TWO_CLUSTERS'
  | 'INSTANCES_LEFT_OUT'
  | 'BACKUP_FAILING'
  | 'RESTORE_IGNORED'
  | 'CHECKPOINT_FAILING'
  | 'STANDBY'
  | 'JOURNAL_FAILING'
  | 'STORE_LOST_DATA'
  | 'LEASE_FAILING'
  | 'LEASE_EXPIRED'
  | 'LOCKS_DELAYED'
  | 'CERTIFICATE_EXPIRING'
  | 'VERSIONS_MIXED'
  | 'STATE_FROM_NEWER_VERSION'
  | 'VERSIONS_DISAGREE'
  | 'STATE_DIFFERS'
  | 'ANSWERS_DIFFERED'
  | 'MACHINE_STALLED'
  | 'REPLAY_DIFFERS'
  | 'STATE_UNSAVABLE'
  | 'KEYS_FORGOTTEN'
  | 'MIGRATION_PENDING'
  | 'WRITE_LOCK_HELD'
  | 'ROLLBACK_MISSING'
  | 'APPLICATION_DOWN'
  | 'RELEASE_FAILED'
  | 'ROLLOUT_UNFINISHED'
  | 'FILE_SET_ASIDE'
  | 'COPY_NOT_READY'
  | 'APPLICATION_CRASHING'
  | 'APPLICATION_HANGING'
  | 'FILE_SLOWS_ANSWERS'
  | 'WRITE_UNREPORTED'
  | 'FOLDER_CHECK_SLOW'
  | 'FILE_OUTSIDE_FOLDER'
  | 'FOLDER_EMPTY'
  | 'FOLDER_PATHS_DIFFER'
  | 'FOLDER_PATH_STORED'
  | 'LINK_LEAVES_FOLDER'
  | 'PORT_BLOCKED'
  | 'PORT_CLOSED'
  | 'PORT_UNGUARDED'
  | 'SIZE_MISMATCH'
  | 'JOB_FAILING'
  | 'JOB_HUNG'
  | 'JOB_NOT_RUNNING'
  | 'ALARM';

export interface Problem {
  readonly name: ProblemName;
  readonly severity: 'critical' | 'warning';
  /** The problem's effect on the verdict. */
  readonly impact: Impact;
  /** The member or job that has the problem; for a link, the member that cannot connect. Empty for the cluster. */
  readonly subject: string;
  /** The other end of a link. */
  readonly peer?: string;
  /** The key of the run that hangs. */
  readonly run?: string;
  /** The number of jobs, if the problem stands for a group of them. Its `subject` is then empty. */
  readonly count?: number;
  /** What is wrong and what follows from it, in English. */
  readonly meaning: string;
  /** The particulars, such as an error message; may be empty. */
  readonly detail: string;
  /** What to do, in English. */
  readonly advice: string;
  /** The shell command that fixes or explains the problem, with names quoted; null if there is none. */
  readonly command: string | null;
}

/**
 * The cluster's ability to work and to survive a failure. `fragile`: works, but cannot lose another voter. `impaired`: has a
 * quorum, but takes no writes or has diverged.
 */
export type ClusterState = 'healthy' | 'fragile' | 'impaired' | 'unavailable';

/**
 * The health of the whole cluster. `degraded`: a member or link has failed, or the cluster is impaired. `unavailable`: this
 * member knows no leader.
 */
export type ClusterHealth = 'healthy' | 'degraded' | 'unavailable';

export interface Verdict {
  readonly health: ClusterHealth;
  readonly state: ClusterState;
  /** The summary in English. */
  readonly sentence: string;
  readonly voters: number;
  /** The voters that this member knows to be running and connected. */
  readonly votersUp: number;
  /** The number of voters that may still fail. */
  readonly canLose: number;
  /** The worst first. */
  readonly problems: readonly Problem[];
}

export interface ClusterReport extends Verdict {
  /** The id of the member that answers. */
  readonly self: string;
  readonly leader: string | null;
  readonly term: number;
  readonly members: readonly MemberRow[];
  readonly lastBackupAt: number | null;
  /** The most costly SQL statements of the members that are reached. Missing if there are none. */
  readonly statements?: readonly StatementCost[];
  /** Only under `kontiki run`. */
  readonly application?: ApplicationStatus;
  /** The last ten minutes, oldest first. */
  readonly samples: readonly Sample[];
  readonly now: number;
}

export interface MemberRow {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly role: MemberRole;
  readonly isReachable: boolean;
  /** The age of the following values, which are the last known ones. Null, like them, if no status has arrived. */
  readonly statusAgeMs: number | null;
  /** The number of committed entries that the member has not applied. */
  readonly lag: number | null;
  readonly version: string | null;
  readonly uptimeMs: number | null;
  readonly memoryBytes: number | null;
  readonly memoryLimitBytes: number | null;
  readonly diskBytes: number | null;
  readonly diskLimitBytes: number | null;
  /** Empty unless the status is recent. Guests and learners may have no link to each other. */
  readonly links: readonly LinkRow[];
}

export interface LinkRow extends Pick<LinkStatus, 'state' | 'problem' | 'roundTripMs'> {
  readonly to: string;
}

/** The measurements of the five seconds before `at`. */
export interface Sample {
  readonly at: number;
  /** In the whole cluster. Under `kontiki run`, the batches of the application's writes. */
  readonly writesPerSecond: number;
  /** The mean duration of the writes that this member has served; null if there were none. Under `kontiki run`, the answers' wait for the replication. */
  readonly latencyMs: number | null;
  readonly leaderChanges: number;
  /** Those that follow from a deploy or a move under `kontiki run`. Missing if there are none. */
  readonly plannedChanges?: number;
}
