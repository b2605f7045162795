// An immutable status snapshot of one replica, for status pages, tests and the driver's own decisions.

import type { Core, LeaderRole } from './core.ts';
import {
  type Configuration,
  type LogId,
  type LogIndex,
  NO_NODE,
  type NodeId,
  type Term,
} from './types.ts';

export type RoleName = 'follower' | 'preCandidate' | 'candidate' | 'leader';
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export interface ProgressReport {
  readonly id: NodeId;
  readonly state: ProgressState;
  readonly matchIndex: LogIndex;
  readonly nextIndex: LogIndex;
  readonly inflightMessages: number;
  readonly inflightBytes: number;
  readonly ticksSinceContact: number;
  readonly learner: boolean;
}

/** The state of one replica's election timer and votes. */
export interface ElectionReport {
  /** Ticks without a leader, of the `timeoutTicks` after which this replica campaigns. */
  readonly elapsedTicks: number;
  readonly timeoutTicks: number;
  /** The nodes that voted for this candidate, itself included; empty in other roles. */
  readonly votes: readonly NodeId[];
}

export interface RaftReport {
  readonly id: NodeId;
  readonly role: RoleName;
  readonly currentTerm: Term;
  readonly votedFor: NodeId;
  /** NO_NODE while none is known. */
  readonly leader: NodeId;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /** The state machine's state is lost, so nothing is applied until a leader's snapshot arrives. */
  readonly lacksState: boolean;
  /** The highest index that is durable on this node. */
  readonly stableIndex: LogIndex;
  readonly last: LogId;
  /** The log before and including this index is compacted. */
  readonly compacted: LogId;
  readonly snapshotIndex: LogIndex;
  readonly config: Configuration;
  readonly configIndex: LogIndex;
  readonly uncommittedBytes: number;
  readonly pendingReads: number;
  readonly transferTarget: NodeId;
  /** Present on a leader only. */
  readonly progress: readonly ProgressReport[];
}

export function reportOf(core: Core): RaftReport {
  const { role, log } = core;
  const leading = role.kind === 'leader' ? role : null;
  return Object.freeze({
    id: core.id,
    role: role.kind,
    currentTerm: core.currentTerm,
    votedFor: core.votedFor,
    leader: core.leader,
    commitIndex: log.commitIndex,
    appliedIndex: log.appliedIndex,
    lacksState: log.lacksState,
    stableIndex: log.stableIndex,
    last: log.last,
    compacted: log.base,
    snapshotIndex: log.snapshot.last.index,
    config: log.config,
    configIndex: log.configIndex,
    uncommittedBytes: leading?.uncommittedBytes ?? 0,
    pendingReads: leading === null ? 0 : leading.pendingReads.length + leading.earlyReads.length,
    transferTarget: leading?.transferTarget ?? NO_NODE,
    progress: leading === null ? [] : progressReports(core, leading),
  });
}

function progressReports({ membership: { learners } }: Core, role: LeaderRole) {
  return [...role.progress.values()].map(p => p.report(learners.includes(p.id)));
}
