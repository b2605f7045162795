// Recovers a cluster from one member as docs/operate/recovery.md describes: with `kontiki recover`, or --recover-from.

import type { Advice } from '../../../../core/base/advice/advice.ts';
import type { LogId } from '../../../../core/engine/raft/types.ts';
import { adviceOnLoss, describeLoss } from '../../../../etcd/server/startup/loss-report.ts';
import { type NamedLoss, recoverData } from '../../../../etcd/server/startup/recover.ts';
import { until } from '../context.ts';
import type { Pod } from '../platform/pod.ts';
import { announceLoss, moveDataAway, restart, runCommand } from './maintenance.ts';
import { clusterOf } from './observations.ts';
import { restoreAtStart, restoreBackup } from './restore.ts';
import type { Action, Task } from './task.ts';

const REPORT_MS = 12_000;

/** The report of a recovery that has changed nothing. */
interface Report {
  readonly pod: Pod;
  readonly last: LogId;
  readonly advice: readonly Advice[];
}

/** Recovers from the member with the newest data. */
export async function recoverFromAny(task: Task): Promise<boolean> {
  return (
    (task.random.chance(0.5) && (await recoverAtStart(task))) ||
    recoverByCommand(task, task.deployment.pods)
  );
}

export function recoverByCommand(task: Task, candidates: readonly Pod[]): Promise<boolean> {
  const { pods, context } = task.deployment;
  return restart(pods, async () => {
    const reports: Report[] = [];
    for (const pod of candidates)
      await runRecover(pod, loss => {
        reports.push({ pod, last: loss.last, advice: adviceOnLoss(loss) });
        return false;
      });
    const best = bestOf(reports);
    if (best === undefined)
      return pods.every(pod => candidates.includes(pod)) && restoreBackup(task);
    if (prefersBackup(task, best)) return restoreAtStart(task);
    await runRecover(best.pod, loss => {
      announceLoss(best.pod, 'kontiki recover', describeLoss(loss));
      return true;
    });
    context.judge.mark('operator.recoverCommand');
    return moveDataAway(pods.filter(pod => pod !== best.pod));
  });
}

function runRecover(pod: Pod, accept: (loss: NamedLoss) => boolean): Promise<Error | null> {
  const { dataDir, memberProof: proof, name, backup } = pod.config;
  const settings = { proof, name, backupDir: backup?.dir, acceptSecondCluster: false };
  return runCommand(pod, host => recoverData(host, dataDir, settings, accept));
}

/** False if no member reports that it can be recovered. */
async function recoverAtStart(task: Task): Promise<boolean> {
  const { deployment } = task;
  const { pods } = deployment;
  const reports: Report[] = [];
  for (const pod of pods.filter(one => one.member === null || clusterOf(one) !== 0))
    reports.push(...(await reportAtStart(pod)));
  const best = bestOf(reports);
  const setting = best?.advice.find(one => one.action === 'setRecoverFrom');
  if (best === undefined || setting === undefined) return false;
  if (prefersBackup(task, best)) return restoreAtStart(task);
  deployment.context.judge.mark('operator.recoverAtStart');
  return restart(pods, () => {
    moveDataAway(pods.filter(pod => pod !== best.pod));
    deployment.configure({
      recoverFrom: { member: setting.member, cluster: BigInt(setting.cluster) },
    });
  });
}

async function reportAtStart(pod: Pod): Promise<Report[]> {
  const { overrides } = pod;
  pod.overrides = { ...overrides, recoverFrom: { member: pod.config.name, cluster: null } };
  await restart([pod], () => pod.loggedAdvice.clear());
  await until(pod.deployment.context, () => pod.loggedAdvice.has('setRecoverFrom'), REPORT_MS);
  pod.overrides = overrides;
  const advice = [...pod.loggedAdvice.values()];
  return advice.flatMap(one =>
    one.action === 'setRecoverFrom' ? { pod, last: one.last, advice } : [],
  );
}

function bestOf(reports: readonly Report[]): Report | undefined {
  const isOutvoted = (report: Report) => Number(advises(report, 'preferOtherMember'));
  return reports.toSorted(
    (a, b) =>
      isOutvoted(a) - isOutvoted(b) || b.last.term - a.last.term || b.last.index - a.last.index,
  )[0];
}

function prefersBackup({ random }: Task, report: Report): boolean {
  return advises(report, 'restoreAtStart') && random.chance(0.5);
}

function advises({ advice }: Report, action: Action): boolean {
  return advice.some(one => one.action === action);
}
