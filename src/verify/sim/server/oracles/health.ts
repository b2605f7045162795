// The definition of a healthy deployment, from the servers' state and the backup volume.

import { backupTimes } from '../../../../etcd/server/backup/scheduled/times.ts';
import type { Verdicts } from '../../oracles/verdict.ts';
import { plainCalendar } from '../../workloads/plain-calendar.ts';
import type { Deployment } from '../platform/deployment.ts';
import type { Pod } from '../platform/pod.ts';

/** A run does not wait for backups that are further apart. */
const BACKUP_INTERVAL_MS_MAX = 60_000;

/**
 * Describes what is wrong with a deployment. Null if all pods are the ready voters of one cluster without alarms, whose
 * backups are up to date.
 */
export function healthProblem(deployment: Deployment): string | null {
  const problems = deployment.pods.flatMap(pod => {
    const problem = podProblem(pod);
    return problem === null ? [] : `${pod.name}: ${problem}`;
  });
  return problems.length > 0 ? problems.join('\n') : backupProblem(deployment);
}

/** The servers' own opinion. Reading it sends no message. */
export function verdictsOf({ pods }: Deployment): Verdicts {
  const running = pods.filter(({ container }) => container?.served && container.process.admits());
  return new Map(running.map(pod => [pod.node, pod.container!.served!.monitor.report('none')]));
}

/**
 * The verdicts without the report of a --restore-from that is still set. A --restore-from that stays in the settings is
 * rightly reported for as long.
 */
export function withoutChosenRestore({ values }: Deployment, verdicts: Verdicts): Verdicts {
  if (values.config.backup?.choices.restoreFrom === undefined) return verdicts;
  return new Map(
    [...verdicts].map(([node, verdict]) => [
      node,
      { ...verdict, problems: verdict.problems.filter(({ name }) => name !== 'RESTORE_IGNORED') },
    ]),
  );
}

function podProblem(pod: Pod): string | null {
  const { member, deployment } = pod;
  if (member === null) return pod.failure?.message ?? `not open: ${pod.log.at(-1)?.message}`;
  const { membership, storeCheck, alarms } = member;
  if (!pod.isReady) return membership.waitsFor ?? /\[-].*/.exec(pod.readiness)?.[0] ?? 'not ready';
  if (pod.values !== deployment.values) return 'it has old settings';
  if (membership.cluster !== deployment.leader?.member?.membership.cluster)
    return "not in the leader's cluster";
  const { voters, learners } = membership.committedVersion().config;
  if (voters.length !== deployment.values.replicas || learners.length > 0)
    return `the cluster has ${voters.length} voters and ${learners.length} learners`;
  const { mismatch } = membership;
  if (
    mismatch &&
    (!mismatch.isOwnListInForce || mismatch.absent.length + mismatch.undeclared.length > 0)
  )
    return 'the members are not the declared ones';
  if (alarms.raised().length > 0) return 'an alarm is raised';
  return [...membership.alarms, ...storeCheck.alarms.values()][0]?.text ?? null;
}

function backupProblem({ values, backups, leader, namespace, context }: Deployment): string | null {
  const { backup } = values.config;
  const intervalMs = backup && backupTimes(backup.schedule, plainCalendar)(0);
  if (intervalMs === null || intervalMs > BACKUP_INTERVAL_MS_MAX) return null;
  const { cluster } = leader!.member!.membership;
  const last = backups.good().findLast(one => one.owner === namespace && one.cluster === cluster);
  return last && context.world.nowMs - last.madeAtMs <= intervalMs
    ? null
    : 'the cluster makes no backups';
}
