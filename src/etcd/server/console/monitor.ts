// Connects a member to the cluster monitor. Every member has one, with or without --ui: it answers its peers' requests
// for its status, logs problems, and supplies them to `kontiki status`.

import type { StatusScope } from '../../../core/base/member-status.ts';
import type { ClusterFacts, KnownMember } from '../../../shared/health/cluster-report.ts';
import { ClusterMonitor, type Counters } from '../../../shared/health/monitor.ts';
import { makeProblem, type ProblemContext } from '../../../shared/health/problems.ts';
import type { Problem } from '../../../shared/health/report.ts';
import { methods } from '../../api/methods.ts';

import { hexId } from '../config/identity.ts';
import type { Member } from '../member/member.ts';
import { LocalProblems, manualAlarms } from './local-problems.ts';

/** Measuring the memory reads several files, and every open page asks once a second. */
const PROCESS_FACTS_MS = 2000;
const WRITE_PATHS = [methods.kv.put, methods.kv.deleteRange, methods.kv.txn].map(m => m.path);

/** Null if the member makes no backups. */
type Backups = () => { readonly failure: string | null; readonly isDisproved: boolean } | null;

export function startMonitor(member: Member, backups: Backups): ClusterMonitor {
  const { host, config, statuses, kv, size, logger } = member;
  const problems = new LocalProblems(member, () => backups()?.failure ?? null);
  let measured = { at: Number.NEGATIVE_INFINITY, facts: host.processFacts() };
  const recentFacts = () => {
    const at = host.clock.now();
    if (at - measured.at >= PROCESS_FACTS_MS) measured = { at, facts: host.processFacts() };
    return measured.facts;
  };
  statuses.describe(report => ({
    ...recentFacts(),
    name: config.name,
    diskBytes: kv.isClosed ? null : size.get().inUseBytes,
    diskLimitBytes: config.quotaBackendBytes,
    lastBackupAt: backups()?.isDisproved ? null : (member.backupRecord().last?.time ?? null),
    problems: problems.list(report),
  }));
  return new ClusterMonitor({
    clock: host.background,
    // The few members of a server's cluster ask each other directly.
    facts: scope => factsOf(member, scope === 'none' ? scope : 'cluster'),
    counters: () => countersOf(member),
    log: (level, message, problem) =>
      logger[level](message, problem ? { problem: problem.name, subject: problem.subject } : {}),
  }).start();
}

function factsOf(member: Member, scope: StatusScope): ClusterFacts {
  const { config, kv, statuses, members } = member;
  const target = config.advertiseClientUrls[0];
  const context: ProblemContext = {
    kind: 'server',
    revision: kv.store.revision,
    dataDir: member.host.files.resolve(config.dataDir),
    ...(target !== undefined && { target }),
  };
  return {
    context,
    members: knownMembers(member),
    statuses: statuses.all(scope),
    problems: clusterProblems(member, context),
    formatId: id => hexId(members.shownId(id)),
  };
}

/** Includes the members that are being added, and before the bootstrap those of --initial-cluster. */
function knownMembers({ membership, members: table, driver, id: self }: Member): KnownMember[] {
  const { config, members, wishes } = membership.newestVersion();
  const expected = members.size > 0 ? [] : driver.report().links;
  const addresses = new Map([
    ...expected.map(({ id, address }) => [id, address] as const),
    ...[...wishes, ...members].map(([id, { address }]) => [id, address] as const),
  ]);
  if (members.size === 0) addresses.set(self, '');
  return [...addresses]
    .map(([id, address]) => {
      const votes = members.size === 0 ? table.isInitial(id) : config.voters.includes(id);
      const isComing = wishes.get(id)?.votes === true && !membership.staysLearner(id);
      return { id, name: table.nameOf(id), address, votes, isGuest: false, isComing };
    })
    .sort((a, b) => compareNames(a.name, b.name));
}

function clusterProblems(member: Member, context: ProblemContext): Problem[] {
  const alarms = manualAlarms(member);
  const detail = `Raised: ${alarms.join(', ')}.`;
  const stopped = member.driver.report().alarms ?? [];
  const mismatch = member.membership.lastingMismatch;
  return [
    ...(mismatch === null ? [] : [makeProblem(context, 'SIZE_MISMATCH', { detail: mismatch })]),
    ...(alarms.length === 0 ? [] : [makeProblem(context, 'ALARM', { detail, impact: 'impaired' })]),
    ...stopped.map(text => makeProblem(context, 'DATA_DIVERGED', { detail: `${text}.` })),
  ];
}

function countersOf({ kv, measures }: Member): Counters {
  const timed = WRITE_PATHS.flatMap(path => measures.calls.get(path) ?? []);
  return {
    writes: kv.store.revision,
    timedWrites: timed.flatMap(({ counts }) => counts).reduce((sum, count) => sum + count, 0),
    timedWritesMs: timed.reduce((sum, { seconds }) => sum + 1000 * seconds, 0),
    leaderChanges: measures.leaderChanges,
  };
}

/** Puts n2 before n10. localeCompare() would load megabytes of collation data into every server. */
function compareNames(a: string, b: string): number {
  const first = sortKeyOf(a);
  const second = sortKeyOf(b);
  return first < second ? -1 : Number(first > second);
}

function sortKeyOf(name: string): string {
  return name.toLowerCase().replace(/\d+/g, digits => digits.padStart(20, '0'));
}
