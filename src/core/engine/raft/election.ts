// Elections (§5.2, §5.4.1): the candidate's side of RequestVote, the beginning of a leadership, and the voter's side.
//
// Time only decides when an election begins (time.ts). Who may win depends on terms, votes and logs alone, so no slow
// clock or late message can give a term two leaders.

import { assert } from './assert.ts';
import { uncommittedBytes } from './commit.ts';
import type { Core, LeaderRole } from './core.ts';
import { markData } from './extensions/marks.ts';
import {
  answerPreVote,
  asksAboutLaterTerm,
  isStalePreVote,
  startPreVote,
} from './extensions/pre-vote.ts';
import { awaitsAllGrants } from './extensions/pre-vote-ties.ts';
import { beginRound } from './extensions/rounds.ts';
import type { VoteReply, VoteRequest } from './messages.ts';
import { Progress } from './progress.ts';
import { isVoter, membersOf, voteResult } from './quorum.ts';
import { appendOwn } from './replication.ts';
import { type LogIndex, NO_NODE, type NodeId } from './types.ts';
import { replyVote, requestVotes } from './vote-messages.ts';

// ---------------------------------------------------------------------------- candidate

/** Begins an election, because the timeout has elapsed without a leader (Fol2) or without a result (Cand4). */
export function campaign(core: Core): void {
  if (!mayCampaign(core)) {
    // Forget the silent leader, so that this node answers other candidates.
    if (core.role.kind === 'follower') core.role.leader = NO_NODE;
    core.resetElectionTimer();
    return;
  }
  if (!core.config.preVote) return startElection(core, false);
  startPreVote(core);
  // A sole voter needs no reply.
  maybeWin(core);
}

/** Campaigns without a pre-vote, because the leader has asked for it (§3.10). A node without a usable state declines. */
export function campaignForTransfer(core: Core): void {
  if (mayCampaign(core) && !core.avoidsLeading) startElection(core, true);
}

/** Whether this node may start an election or a pre-vote. */
export function mayCampaign(core: Core): boolean {
  if (core.role.kind === 'leader' || !core.isEligible) return false;
  // §4.2.2: while its removal is not committed a server still starts elections, although it does
  // not count itself: perhaps only its log can win and bring the removal through.
  if (!core.isVoter && !isVoter(core.log.committedConfig, core.id)) return false;
  // A node that can't persist its vote can't win, and each attempt would cost the others a term.
  return !core.isDiskStalled;
}

/** Makes this node a candidate. With `transfer`, the voters answer although they hear a leader. */
function startElection(core: Core, transfer: boolean): void {
  // Cand1: on conversion to candidate, start an election: increment currentTerm, vote for self,
  // reset the election timer, send RequestVote to all others (§5.2).
  core.cite('Cand1', `term ${core.currentTerm + 1}`);
  core.currentTerm += 1;
  core.votedFor = core.id;
  core.role = { kind: 'candidate', votes: new Map(), transfer };
  core.resetElectionTimer();
  requestVotes(core, { preVote: false, transfer });
}

/**
 * Counts the candidate's own vote, once it is durable (§3.8). A sole voter that counted it earlier could lead a term, forget
 * that in a crash, and lead the same term again with other entries.
 */
export function recordOwnVote(core: Core): void {
  if (core.role.kind !== 'candidate' || !core.isVoteDurable) return;
  if (core.votedFor !== core.id || core.role.votes.has(core.id)) return;
  core.role.votes.set(core.id, true);
  maybeWin(core);
}

/** Records a voter's answer. The caller has dropped those of older terms. */
export function handleVoteReply(core: Core, m: VoteReply): void {
  const { role } = core;
  const kind = m.preVote ? 'preCandidate' : 'candidate';
  // A rejection may be a late reply to an older request, so it never overrides a grant, which is specific to this term.
  if (role.kind !== kind || role.votes.get(m.from) === true) return;
  if (isStalePreVote(core, m)) return;
  role.votes.set(m.from, m.granted);
  if (!m.granted) core.cite('Cand4', `${m.from} does not vote for this node`);
  maybeWin(core);
}

/** Counts the votes so far, and acts on a result. */
export function maybeWin(core: Core): void {
  const { role } = core;
  if (role.kind !== 'candidate' && role.kind !== 'preCandidate') return;
  const result = voteResult(core.membership, role.votes);
  if (result === 'pending') return;
  if (result === 'lost') {
    // A majority has rejected this node, so the election is lost.
    core.becomeFollower(core.currentTerm, NO_NODE);
  } else if (role.kind === 'preCandidate') {
    if (!awaitsAllGrants(core, role)) startElection(core, false);
  } else {
    becomeLeader(core);
  }
}

// ---------------------------------------------------------------------------- leader

/** Cand2: votes from a majority of servers: become leader. */
function becomeLeader(core: Core): void {
  core.cite('Cand2');
  assert(core.isVoteDurable, 'a leader has stored its own vote');
  const next = core.log.lastIndex + 1;
  const progress = new Map<NodeId, Progress>();
  for (const id of membersOf(core.membership)) {
    if (id !== core.id) progress.set(id, new Progress(id, next));
  }
  const role = newLeaderRole(core, progress, next);
  core.role = role;
  core.knownLeader = { term: core.currentTerm, id: core.id };
  core.receiving = null;
  core.ticksSinceContact = 0;
  // Lead1: upon election, send initial empty AppendEntries to each server (§5.2). With the no-op
  // it carries one entry.
  core.cite('Lead1');
  beginRound(core, role);
  if (core.config.noop) appendNoop(core, role);
}

/**
 * Appends an entry without a command. A leader can commit earlier terms' entries only together with one of its own
 * (commit.ts). Without this entry they would wait for a client's next write, and so would all reads (§6.4).
 */
export function appendNoop(core: Core, role: LeaderRole): void {
  appendOwn(core, role, 'noop', null, markData(core.mark));
}

function newLeaderRole(
  core: Core,
  progress: Map<NodeId, Progress>,
  termStart: LogIndex,
): LeaderRole {
  return {
    kind: 'leader',
    progress,
    termStart,
    round: 0,
    roundTicks: [],
    forgottenRound: 0,
    electedTick: core.tick,
    pendingReads: [],
    earlyReads: [],
    heartbeatElapsed: 0,
    sampledLast: Number.POSITIVE_INFINITY,
    previousSampledLast: Number.POSITIVE_INFINITY,
    uncommittedBytes: uncommittedBytes(core),
    echoes: 0,
    commitToAnnounce: 0,
    transferTarget: NO_NODE,
    transferElapsed: 0,
    handedOver: false,
    timeoutNowSent: false,
  };
}

// ---------------------------------------------------------------------------- voter

/**
 * The receiver's side of RequestVote. Each of its two conditions gives one of Raft's guarantees.
 *
 * A node votes once in a term, and any two majorities share a node. So a term has at most one leader.
 *
 * A committed entry is on a majority, so every candidate that wins has asked a node that has it. That node refuses a log
 * which is less up to date than its own. So a leader has all committed entries, and never needs to fetch one (§5.4.1).
 */
export function handleVoteRequest(core: Core, m: VoteRequest): void {
  // RV1: reply false if term < currentTerm (§5.1).
  if (m.term < core.currentTerm) {
    core.cite('RV1', `term ${m.term} is older than ${core.currentTerm}`);
    return replyVote(core, m, false);
  }
  const free = canVoteFor(core, m);
  const upToDate = core.log.isUpToDate(m.last);
  // RV2: if votedFor is null or candidateId, and the candidate's log is at least as up to date as
  // the receiver's, grant the vote (§5.2, §5.4).
  const granted = free && upToDate;
  const note = granted ? 'granted' : whyNot(core, m, upToDate);
  if (m.preVote) return answerPreVote(core, m, { upToDate, granted, note });
  core.cite('RV2', note);
  if (granted) {
    core.votedFor = m.from;
    // Fol2: granting a vote restarts the election timer. A refusal does not, or a candidate that can't win would keep the
    // nodes that can from campaigning.
    core.resetElectionTimer();
  }
  replyVote(core, m, granted);
}

/** Whether the node may still vote for this candidate: always in a future term, and once in the current one. */
function canVoteFor(core: Core, m: VoteRequest): boolean {
  if (asksAboutLaterTerm(core, m)) return true;
  return core.votedFor === NO_NODE || core.votedFor === m.from;
}

function whyNot(core: Core, m: VoteRequest, upToDate: boolean): string {
  if (upToDate) return `voted for ${core.votedFor} in term ${core.currentTerm}`;
  const { last } = core.log;
  return `its log ends at ${m.last.term}/${m.last.index}, this one at ${last.term}/${last.index}`;
}
