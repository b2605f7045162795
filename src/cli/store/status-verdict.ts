// Merges the problems that the members report to `kontiki status` with those that only the command sees, for the verdict.

import type { StatusProblem } from '../../etcd/api/maintenance.ts';
import {
  makeProblem,
  type ProblemContext,
  problemTitle,
  reportedProblem,
} from '../../shared/health/problems.ts';
import type { Problem, Verdict } from '../../shared/health/report.ts';
import { quorumOf, verdictOf } from '../../shared/health/verdict.ts';
import type { ClusterView, MemberView } from './cluster-view.ts';
import { problemsInErrors } from './status-errors.ts';

const OUTAGES: readonly string[] = ['NO_QUORUM', 'NO_LEADER'];
/** The catalogue describes those outages for the whole cluster, which is wrong if other members have a leader. */
const CUT_OFF = {
  meaning:
    'This member is cut off from the majority, which has a leader and accepts writes. Calls to this member fail.',
  advice:
    'Use the other members, and check the network between them and this member. It catches up by itself once it reaches the leader.',
};

export function mergedVerdict(view: ClusterView, term: number, context: ProblemContext): Verdict {
  const { members } = view;
  const current = members.filter(({ status }) => status?.raftTerm === term && status.leader !== 0n);
  const hasLeader = current.length > 0;
  const reported = reportedBy(members, current).map(one => problemOf(context, one, hasLeader));
  const isOutageReported = reported.some(({ impact }) => impact === 'unavailable');
  const all = [
    ...(hasLeader || isOutageReported ? [] : [outageOf(context, members)]),
    ...reported,
    ...members.flatMap(member => unreportedOf(context, member, hasLeader)),
    ...otherClusterProblems(context, view),
  ];
  const titles = all.map(problemTitle);
  const voters = members
    .filter(({ isLearner }) => !isLearner)
    .map(({ name, status }) => ({ name, isUp: status !== null && status.leader !== 0n }));
  return verdictOf(
    voters,
    all.filter((_, at) => titles.indexOf(titles[at]!) === at),
  );
}

/**
 * Takes the cluster's problems from one member, the leader if it answers, because the two sides of a partition each
 * report the other as unreachable. Each member's own problems come from itself, and are the newest.
 *
 * @param current The members that know a leader of the newest term.
 */
function reportedBy(
  members: readonly MemberView[],
  current: readonly MemberView[],
): StatusProblem[] {
  const answering = members.filter(({ status }) => status !== null);
  const witness =
    current.find(({ id, status }) => status!.leader === id) ?? current[0] ?? answering[0];
  // A member that is behind may not know it.
  const isHearsay = ({ name, subject, impact }: StatusProblem) =>
    name !== 'MEMBER_UNREACHABLE' &&
    !(name === 'MEMBER_LAGGING' && impact === 'none') &&
    answering.some(other => other.name === subject);
  return answering.flatMap(member =>
    member.status!.problems.flatMap(problem => {
      if (problem.subject === member.name) return problem;
      if (member === witness) return isHearsay(problem) ? [] : problem;
      const isCutOff = current.length > 0 && OUTAGES.includes(problem.name);
      if (isCutOff) return { ...problem, subject: member.name };
      return problem.subject === '' && problem.impact === 'impaired' ? problem : [];
    }),
  );
}

function problemOf(context: ProblemContext, reported: StatusProblem, hasLeader: boolean): Problem {
  const { name, subject, peer, peerAddress: address, detail, impact, dataDir } = reported;
  const facts = { subject, detail, address, impact, ...(peer !== '' && { peer }) };
  const problem = reportedProblem({ ...context, dataDir }, name, facts);
  // One member's outage only degrades a cluster that has a leader, and is no reason to recover it.
  const isLocal = hasLeader && subject !== '' && problem.impact === 'unavailable';
  const own: Problem = isLocal ? { ...problem, impact: 'degraded', command: null } : problem;
  return hasLeader && OUTAGES.includes(own.name) ? { ...own, ...CUT_OFF } : own;
}

function outageOf(context: ProblemContext, members: readonly MemberView[]): Problem {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const answering = voters.filter(({ status }) => status !== null).length;
  return makeProblem(context, answering >= quorumOf(voters) ? 'NO_LEADER' : 'NO_QUORUM');
}

/** The problems of a member that does not answer, or that does not state their impact, as etcd. */
function unreportedOf(context: ProblemContext, member: MemberView, hasLeader: boolean): Problem[] {
  const { name: subject, status, problem } = member;
  const facts = { subject, detail: problem ?? '', address: member.address ?? '' };
  if (status === null) return [makeProblem(context, 'MEMBER_UNREACHABLE', facts)];
  if (status.problems.some(({ impact }) => impact && impact !== 'none')) return [];
  const isCutOff =
    hasLeader && status.leader === 0n && !status.problems.some(one => OUTAGES.includes(one.name));
  return [
    ...(isCutOff
      ? [{ ...makeProblem(context, 'NO_LEADER', { subject, impact: 'degraded' }), ...CUT_OFF }]
      : []),
    ...problemsInErrors(status).map(one => reportedProblem(context, one.name, { ...one, subject })),
  ];
}

function otherClusterProblems(
  context: ProblemContext,
  { otherClusters = [] }: ClusterView,
): Problem[] {
  if (otherClusters.length === 0) return [];
  const detail = `Another cluster answers at ${otherClusters.map(one => one.endpoint).join(', ')}.`;
  const problem = makeProblem(context, 'TWO_CLUSTERS', { detail, impact: 'degraded' });
  // The usual advice would discard a cluster that was only named by mistake.
  return [
    {
      ...problem,
      meaning: 'The endpoints belong to different clusters.',
      advice: 'Check --endpoints.',
    },
  ];
}
