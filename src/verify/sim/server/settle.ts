// The end of an episode: the cluster has to become healthy, and every pod to serve all acknowledged writes.

import { hasCode } from '../../../core/base/files.ts';
import type { FaultClass } from '../types.ts';
import { sleep } from './context.ts';
import type { Episode, FaultTarget } from './faults/fault.ts';
import { Operator } from './operator/operator.ts';
import { healthProblem } from './oracles/health.ts';
import type { Deployment } from './platform/deployment.ts';

const STEP_MS = 1000;
/** The time without an action of the operator within which the cluster has to be healthy. */
const SETTLE_MS = 120_000;
const INCIDENT_MS_MAX = 900_000;
/** Faults that destroy or replace data, or that mistake a setting. All others must heal without an operator. */
const DESTRUCTIVE: readonly FaultClass[] = [
  'bitRot',
  'lostDisk',
  'lostVolumes',
  'lostMachines',
  'lateVolume',
  'oldImage',
  'wrongStore',
  'staleList',
  'lostState',
  'membership',
  'restoreOnPurpose',
];

export async function settle(target: FaultTarget, episode: Episode): Promise<void> {
  const { context, main } = target.platform;
  const { world, judge } = context;
  const endMs = world.nowMs + INCIDENT_MS_MAX;
  const operator = new Operator(main, () => target.membership.suspend());
  let problem = await problemOf(target, episode);
  let hasMetRot = false;
  while (problem !== null && world.nowMs < endMs && operator.idleMs < SETTLE_MS) {
    hasMetRot ||= showsBitRot(main);
    if (hasMetRot || mayNeedOperator(episode)) await operator.attend();
    await sleep(context, STEP_MS);
    if (main.isRolledOut && main.leader) target.membership.checkRolledOut(main.leader.member!);
    problem = await problemOf(target, episode);
  }
  const isPlainResize = episode.struck.includes('resize') && !mayNeedOperator(episode);
  judge.check(
    isPlainResize ? 'resized' : 'heals',
    0,
    problem === null,
    () => `the cluster stays unhealthy:\n${problem}`,
  );
  if (problem === null) for (const check of episode.checks) check();
}

/** A flipped bit is noticed when it is read or compared, which may be episodes later. */
function showsBitRot({ pods, context }: Deployment): boolean {
  if (context.judge.faults.wrongStore && pods.some(({ member }) => member?.storeCheck.alarms.size))
    return true;
  return pods.some(
    ({ volume, failure, member }) =>
      volume.hasRotted && (hasCode(failure, 'STORAGE_CORRUPT') || member?.driver.lacksState),
  );
}

/** A cluster of a constant size also replaces one lost volume by itself. */
function mayNeedOperator({ struck, mayMeetUnusableData }: Episode): boolean {
  if (mayMeetUnusableData) return true;
  const destructive = struck.filter(name => DESTRUCTIVE.includes(name));
  if (destructive.length === 1 && destructive[0] === 'lostDisk') return struck.includes('resize');
  return destructive.length > 0;
}

async function problemOf(
  { platform: { main }, ledger }: FaultTarget,
  { pending }: Episode,
): Promise<string | null> {
  const problem = healthProblem(main) ?? (pending.size > 0 ? `${[...pending]} does not end` : null);
  if (problem !== null) return problem;
  for (const pod of main.pods)
    if (!(await ledger.write(pod)) || !(await ledger.read(pod))) return `${pod.name} fails a call`;
  return healthProblem(main);
}
