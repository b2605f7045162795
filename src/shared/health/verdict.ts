// The one decision about a cluster's health. `kontiki status`, the console, health(), the log and the metric
// `kontiki_health` all show its result. Pure.

import type { Impact } from '../../core/base/member-status.ts';
import { worstFirst } from './problems.ts';
import type { ClusterHealth, Problem, ProblemName, Verdict } from './report.ts';

export interface Voter {
  readonly name: string;
  readonly isUp: boolean;
}

const HEALTH: Readonly<Record<Impact, ClusterHealth>> = {
  none: 'healthy',
  degraded: 'degraded',
  impaired: 'degraded',
  unavailable: 'unavailable',
};

const SENTENCES: Partial<Record<ProblemName, string>> = {
  NO_LEADER: 'Unavailable: this member knows no leader.',
  NOT_JOINED: 'Unavailable: this member waits for its cluster.',
  MEMBER_STOPPED: 'Unavailable: this member has stopped.',
  DATABASE_FULL: 'Writes are refused: the database is full.',
  DATA_DIVERGED: "Answers may be wrong: the members' data differs.",
  TWO_CLUSTERS: 'Answers may be wrong: there are two clusters.',
  ALARM: 'Writes are refused: an alarm is active.',
  DISK_STALLED: 'Writes wait: too many disks do not respond.',
  WRITES_STALLED: 'Writes wait: the leader completes none.',
  JOURNAL_FAILING: 'Writes wait: the journal in the checkpoint store takes none.',
  APPLICATION_DOWN: 'Requests wait: the application serves on no node.',
  APPLICATION_HANGING: 'The application hangs or fails: its ready path gives no good answer.',
  LEASE_EXPIRED: 'Writes wait: the lease in the checkpoint store has expired.',
};

/**
 * Judges the cluster by its voters and its problems.
 * @param canLoseMax A limit that does not come from the quorum.
 */
export function verdictOf(
  voters: readonly Voter[],
  found: readonly Problem[],
  canLoseMax = Infinity,
): Verdict {
  const up = voters.filter(({ isUp }) => isUp).map(({ name }) => name);
  const stalled = found.filter(one => one.name === 'DISK_STALLED' && up.includes(one.subject));
  const writing = up.filter(name => stalled.every(({ subject }) => subject !== name));
  const spare = writing.length - quorumOf(voters);
  const problems = worstFirst(
    found.map(one => (spare < 0 && stalled.includes(one) ? { ...one, impact: 'impaired' } : one)),
  );
  const impact = problems[0]?.impact ?? 'none';
  const usable = Math.min(spare - cutOffCount(writing, found), canLoseMax);
  const canLose = impact === 'unavailable' ? 0 : Math.max(0, usable);
  const numbers = { voters: voters.length, votersUp: up.length, canLose };
  const verdict = { health: HEALTH[impact], ...numbers, problems };
  if (impact === 'impaired' || impact === 'unavailable')
    return { ...verdict, state: impact, sentence: failureSentence(problems[0]!) };
  const state = canLose > 0 ? 'healthy' : 'fragile';
  return { ...verdict, state, sentence: workingSentence(verdict) };
}

/**
 * The verdict of a standby. A standby is no outage, even if its own calls fail, because the cluster which holds the lease is
 * running.
 */
export function standbyVerdict(problems: readonly Problem[]): Verdict {
  return {
    ...verdictOf([], problems),
    sentence: 'This instance is a standby: the cluster that holds the lease is running.',
  };
}

export function quorumOf(voters: readonly unknown[]): number {
  return Math.floor(voters.length / 2) + 1;
}

/** Counts the voters that must be left out so that all remaining ones can send to each other. */
function cutOffCount(up: readonly string[], problems: readonly Problem[]): number {
  let cuts = problems
    .filter(({ name }) => name === 'LINK_DOWN')
    .map(({ subject, peer = '' }) => [subject, peer])
    .filter(ends => ends.every(end => up.includes(end)));
  let count = 0;
  for (; cuts.length > 0; count++) {
    const ends = cuts.flat();
    const cutsOf = (name: string) => ends.filter(end => end === name).length;
    const worst = ends.reduce((a, b) => (cutsOf(b) > cutsOf(a) ? b : a));
    cuts = cuts.filter(cut => !cut.includes(worst));
  }
  return count;
}

/** The summary of a cluster that this problem impairs or makes unavailable. */
export function failureSentence({ name, detail, meaning }: Problem): string {
  return name === 'NO_QUORUM' ? `Unavailable: ${detail}` : (SENTENCES[name] ?? meaning);
}

function workingSentence(verdict: Omit<Verdict, 'state' | 'sentence'>): string {
  const { health, voters, votersUp, canLose } = verdict;
  const [word, link] = health === 'healthy' ? ['Healthy', 'but'] : ['Degraded', 'and'];
  const count = `${votersUp} of ${voters} voters are up`;
  if (canLose > 0) return `${word}: ${count}, and ${canLose} may fail.`;
  if (voters === 1) return `${word}, ${link} the cluster cannot lose its only voter.`;
  return `${word}, ${link} cannot lose another member: ${count}.`;
}
