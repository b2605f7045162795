// Membership changes: one at a time, each a whole configuration in the log that is in force as soon
// as it is appended (§4.1). A change of one voter is made directly; larger ones go through a joint
// configuration that the leader leaves by itself once it is committed (§4.3).

import type { Core, LeaderRole } from './core.ts';
import { isTransferring } from './extensions/transfer.ts';
import type { RefusalReason } from './messages.ts';
import { isJoint, isMember } from './quorum.ts';
import { appendOwn, syncProgress } from './replication.ts';
import {
  type ConfigChange,
  type Configuration,
  type LogId,
  type LogIndex,
  NO_NODE,
  type NodeId,
} from './types.ts';

export interface ChangeRequest {
  readonly changes: readonly ConfigChange[];
  readonly data: Uint8Array;
  readonly expectedConfigIndex: LogIndex;
}

export type ChangeOutcome =
  | { readonly ok: true; readonly first: LogId }
  | { readonly ok: false; readonly reason: RefusalReason };

/** An `expectedConfigIndex` that matches any configuration. */
export const ANY_CONFIG = -1;

/**
 * Writes the first entry of a cluster. It is the same in every initial member's log, so no leader has to replicate it.
 * Its term is 1, which can have no leader: before this entry no replica is a voter, so none may campaign.
 */
export function bootstrap(core: Core, config: Configuration, data: Uint8Array): void {
  // A leader has already sent its log, which begins with the same entry.
  if (core.log.lastIndex > 0) return;
  core.cite('§4.1', 'founds the cluster');
  if (core.currentTerm === 0) core.becomeFollower(1, NO_NODE);
  const plain = { data, session: 0, sequence: 0 };
  core.log.append([{ term: 1, index: 1, kind: 'config', ...plain, config }]);
}

/** Appends the configuration that the changes lead to, or refuses them. */
export function changeMembership(
  core: Core,
  role: LeaderRole,
  request: ChangeRequest,
): ChangeOutcome {
  const reason = refusal(core, role, request);
  if (reason !== null) {
    core.cite('§4.1', `refused: ${reason}`);
    return { ok: false, reason };
  }
  const next = nextConfiguration(core.membership, request.changes);
  // An entry that changes no member is allowed only if it carries data.
  const isEmpty = request.changes.length === 0 && request.data.length === 0;
  if (next === null || isEmpty) return { ok: false, reason: 'invalidChange' };
  if (promotesLaggard(core, role, request.changes)) return { ok: false, reason: 'learnerBehind' };
  core.cite(isJoint(next) ? '§4.3' : '§4.1');
  const first = appendOwn(core, role, 'config', next, request.data);
  syncProgress(core, role);
  return { ok: true, first };
}

function refusal(core: Core, role: LeaderRole, request: ChangeRequest): RefusalReason | null {
  if (isTransferring(role)) return 'transferring';
  // An earlier leader may have begun another change that this log lacks. Each of the two differs from the old configuration in
  // one voter, but their majorities need not overlap. A commit in this term ensures that the other change can never win.
  if (core.log.commitIndex < role.termStart) return 'notReady';
  if (core.log.configIndex > core.log.commitIndex) return 'changeInProgress';
  if (isJoint(core.membership)) return 'changeInProgress';
  const { expectedConfigIndex } = request;
  if (expectedConfigIndex !== ANY_CONFIG && expectedConfigIndex !== core.log.configIndex) {
    return 'configMismatch';
  }
  return null;
}

/** Samples the log's end once in each election timeout, by which promotesLaggard() knows how fast the log grows. */
export function sampleLastIndex(core: Core, role: LeaderRole): void {
  if (core.tick % core.config.electionTicks !== 0) return;
  role.previousSampledLast = role.sampledLast;
  role.sampledLast = core.log.lastIndex;
}

/** §4.2.1: a new voter that lacks much of the log could stop commits until it has caught up. */
function promotesLaggard(core: Core, role: LeaderRole, changes: readonly ConfigChange[]): boolean {
  return changes.some(change => {
    if (change.kind !== 'addVoter' || !core.membership.learners.includes(change.node)) return false;
    const match = role.progress.get(change.node)?.matchIndex ?? 0;
    const silent =
      (role.progress.get(change.node)?.ticksSinceContact ?? Number.POSITIVE_INFINITY) >
      core.config.electionTicks;
    const enough = Math.min(
      core.log.lastIndex - core.config.promoteLagMax,
      role.previousSampledLast,
    );
    // A learner that was just added has not been silent for long, but may never answer, so require a match.
    return match === 0 || silent || match < enough;
  });
}

/** The configuration after the changes, joint where needed; null if they make no sense. */
export function nextConfiguration(
  now: Configuration,
  changes: readonly ConfigChange[],
): Configuration | null {
  const voters = new Set(now.voters);
  const learners = new Set(now.learners);
  const touched = new Set<NodeId>();
  for (const change of changes) {
    if (touched.has(change.node) || !isChangePossible(now, change)) return null;
    touched.add(change.node);
    voters.delete(change.node);
    learners.delete(change.node);
    if (change.kind === 'addVoter') voters.add(change.node);
    if (change.kind === 'addLearner') learners.add(change.node);
  }
  if (voters.size === 0) return null;
  return build(now, sorted(voters), sorted(learners));
}

function isChangePossible(now: Configuration, change: ConfigChange): boolean {
  if (!Number.isSafeInteger(change.node) || change.node <= NO_NODE) return false;
  switch (change.kind) {
    case 'addVoter':
      return !now.voters.includes(change.node);
    case 'addLearner':
      return !now.learners.includes(change.node);
    case 'remove':
      return isMember(now, change.node);
  }
}

function build(now: Configuration, voters: NodeId[], learners: NodeId[]): Configuration {
  const changed =
    voters.filter(v => !now.voters.includes(v)).length +
    now.voters.filter(v => !voters.includes(v)).length;
  // Majorities of configurations that differ in one voter always overlap.
  if (changed <= 1) return { voters, outgoing: [], learners, learnersNext: [] };
  const outgoing = now.voters;
  // A voter of the outgoing half stays one until the joint configuration is left.
  const learnersNext = learners.filter(l => outgoing.includes(l));
  return { voters, outgoing, learners: learners.filter(l => !outgoing.includes(l)), learnersNext };
}

/** Leaves a committed joint configuration; a new leader goes on where the old one stopped. */
export function maybeLeaveJoint(core: Core, role: LeaderRole): void {
  const { membership, log } = core;
  const committed = log.configIndex <= log.commitIndex && log.commitIndex >= role.termStart;
  if (!isJoint(membership) || !committed) return;
  core.cite('§4.3', 'the joint configuration is committed: leave it');
  const learners = sorted(new Set([...membership.learners, ...membership.learnersNext]));
  const next = { voters: membership.voters, outgoing: [], learners, learnersNext: [] };
  appendOwn(core, role, 'config', next);
  syncProgress(core, role);
}

/** §4.2.2: whether the leader must step down, because the committed configuration does not list it as a voter. */
export function isRemoved(core: Core): boolean {
  const { log, membership } = core;
  return log.configIndex <= log.commitIndex && !isJoint(membership) && !core.isVoter;
}

function sorted(ids: Iterable<NodeId>): NodeId[] {
  return [...ids].sort((a, b) => a - b);
}
