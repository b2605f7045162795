// The chart's hook before a resize: the steps of `kontiki member scale-down`, repeated as a Job is until they succeed.

import { nextStep } from '../../../../core/members/scale-down-plan.ts';
import { calls } from '../../../../etcd/client/rpc/calls.ts';
import { sleep } from '../context.ts';
import type { Deployment } from './deployment.ts';
import { ordinals } from './values.ts';

const RETRY_MS = 500;

export async function runScaleDownHook(deployment: Deployment, replicas: number): Promise<void> {
  const names = ordinals(replicas).map(i => `${deployment.values.release}-${i}`);
  while (!(await takeScaleDownStep(deployment, names))) await sleep(deployment.context, RETRY_MS);
}

/** Resolves to whether no step is left. */
export async function takeScaleDownStep(
  { leader, pods }: Deployment,
  names: string[],
): Promise<boolean> {
  const client = leader?.root;
  const list = await client?.call(calls.memberList, { linearizable: true });
  if (!client || !list || 'error' in list) return false;
  const seen = list.response.members.map(member => {
    const pod = pods.find(({ config }) => config.name === member.name);
    return { ...member, isUp: Boolean(pod?.member?.driver.leader), isLeader: pod === leader };
  });
  const step = nextStep(seen, names);
  if (step.kind === 'unknownNames' || step.kind === 'noQuorum') return false;
  if ('error' in (await client.call(calls.memberDeclare, { names }))) return false;
  if (step.kind === 'done') return true;
  const { id } = step.member;
  if (step.kind === 'remove') await client.call(calls.memberRemove, { id });
  else await client.call(calls.moveLeader, { targetId: id });
  return false;
}
