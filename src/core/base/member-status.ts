// The status that a member reports about itself to its peers. It is sent as JSON, so the property names
// are a wire format: add optional ones, and rename none.

import type { LauncherStatus } from './launcher-status.ts';

export type MemberRole = 'leader' | 'follower' | 'candidate' | 'learner' | 'guest';

/** A member's connection for sending to one peer. */
export interface LinkStatus {
  readonly to: number;
  /** `reversed`: the member cannot connect to the peer, and sends on a connection that the peer has opened. */
  readonly state: 'up' | 'reversed' | 'down';
  /** The reason why the last attempt to connect failed; null if the link is up, or the first attempt is in flight. */
  readonly problem: string | null;
  readonly roundTripMs: number | null;
  /** For how long the link has been connected, or not connected. */
  readonly ageMs: number;
}

/** The gap between commit and apply at which etcd refuses proposals. */
export const LAGGING_ENTRIES = 5000;

/**
 * The effects of a problem, in rising order. `none`: a warning about a healthy cluster. `degraded`: a member, link or
 * store has failed. `impaired`: writes fail although there is a leader, or answers may be wrong.
 */
export const IMPACTS = ['none', 'degraded', 'impaired', 'unavailable'] as const;
export type Impact = (typeof IMPACTS)[number];

/** A condition that a member has detected itself, such as a full database. `name` is the name of a problem. */
export interface LocalProblem {
  readonly name: string;
  /** A sentence with the particulars, such as sizes or an error message. */
  readonly detail: string;
  /** Set if it differs from the usual impact of the problem. */
  readonly impact?: Impact;
}

/** The cost of an SQL statement in the last five to ten minutes. */
export interface StatementCost {
  /** `run`: the time in SQLite. `hold`: the time for which transactions that began with it had the write lock. */
  readonly kind: 'run' | 'hold';
  /** Shortened, and without values. */
  readonly sql: string;
  readonly count: number;
  readonly totalMs: number;
  readonly maxMs: number;
}

/** The part that the server or the library supplies. */
export interface ProcessStatus {
  readonly name: string;
  /** The release of Kontiki. */
  readonly version: string;
  readonly uptimeMs: number;
  readonly memoryBytes: number;
  /** The limit of the container, if it has one. */
  readonly memoryLimitBytes: number | null;
  /** The size of the server's database, or of a node's log. Null if nothing is on disk. */
  readonly diskBytes: number | null;
  /** The server's quota. */
  readonly diskLimitBytes: number | null;
  /** The newest backup or checkpoint that this member knows of, in milliseconds since 1970. */
  readonly lastBackupAt: number | null;
  readonly problems: readonly LocalProblem[];
  /** Only a node with SQLite has these. */
  readonly statements?: readonly StatementCost[];
  /** Only under `kontiki run`, and absent before 0.13. */
  readonly launcher?: LauncherStatus;
}

export interface MemberStatus extends ProcessStatus {
  readonly id: number;
  readonly role: MemberRole;
  /** 0 if the member knows no leader. */
  readonly leader: number;
  readonly term: number;
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly links: readonly LinkStatus[];
  /** The member's clock, in milliseconds since 1970. Absent before 0.9. */
  readonly time?: number;
}

/**
 * The statuses to ask for. `cluster`: all, now. `periodic`: those that keep every member's verdict current at the least
 * cost, if each member asks for them every five seconds.
 */
export type StatusScope = 'cluster' | 'periodic' | 'none';

/** The part of a status that arises outside the replica, and perhaps in another thread. */
export type ServiceStatus = Pick<
  ProcessStatus,
  'problems' | 'lastBackupAt' | 'statements' | 'launcher'
>;

/** A status as another member has received it. */
export interface ReceivedStatus {
  readonly status: MemberStatus;
  /** 0 for the local member. */
  readonly ageMs: number;
}

/**
 * The difference between two members' clocks that counts as skew. It is far more than the time for which a status travels,
 * which its age does not include.
 */
export const CLOCK_SKEW_MS = 60_000;

/** The time by which the clock of `one` is ahead. NaN if either status has no time. */
export function clockAheadMs(one: ReceivedStatus, other: ReceivedStatus): number {
  const timeOf = ({ status, ageMs }: ReceivedStatus) => (status.time ?? Number.NaN) + ageMs;
  return timeOf(one) - timeOf(other);
}
