// The operator's commands against a running cluster. One that fails is repeated if its advice persists.

import { textOf } from '../../../../core/base/bytes.ts';
import { AlarmAction } from '../../../../etcd/api/maintenance.ts';
import { calls } from '../../../../etcd/client/rpc/calls.ts';
import { sleep } from '../context.ts';
import { LEDGER_PREFIX, LEDGER_VALUE } from '../oracles/ledger.ts';
import type { Pod } from '../platform/pod.ts';
import { takeScaleDownStep } from '../platform/scale-down-hook.ts';
import { ordinalAt } from '../platform/values.ts';
import { restartEmpty } from './maintenance.ts';
import { goneMembers } from './observations.ts';
import type { Task } from './task.ts';

const SCALE_DOWN_STEPS_MAX = 20;
const STEP_MS = 500;

export async function addMember({ deployment, pod }: Task): Promise<boolean> {
  const request = { peerUrls: [...pod.config.initialAdvertisePeerUrls], isLearner: false };
  return (await deployment.leader?.root?.call(calls.memberAdd, request)) !== undefined;
}

export async function removeGoneMember({ pod }: Task): Promise<boolean> {
  const [id] = goneMembers(pod);
  return id !== undefined && Boolean(pod.member?.driver.leader) && removeMember(pod, id);
}

export async function removeAndAdd(task: Task): Promise<boolean> {
  const {
    deployment: { leader },
    pod,
  } = task;
  const members = [...(leader?.member?.membership.committedVersion().members ?? [])];
  const [id] = members.find(([, { address }]) => ordinalAt(address) === pod.ordinal) ?? [];
  if (leader === undefined || id === undefined || !(await removeMember(leader, id))) return false;
  await addMember(task);
  return restartEmpty([pod]);
}

/** Replaces a member whose store has wrong values. The operator knows the values that the ledger has written. */
export async function replaceWrongStore(task: Task): Promise<boolean> {
  for (const pod of task.deployment.pods) {
    const outcome = await pod.root?.range(LEDGER_PREFIX, { serializable: true });
    const kvs = outcome && 'response' in outcome ? outcome.response.kvs : [];
    if (kvs.some(({ value }) => textOf(value) !== LEDGER_VALUE))
      return removeAndAdd({ ...task, pod });
  }
  return false;
}

async function removeMember({ root, member }: Pod, id: number): Promise<boolean> {
  return 'response' in (await root!.call(calls.memberRemove, { id: member!.members.shownId(id) }));
}

/** `kontiki member scale-down --keep`, with the names of all pods. */
export async function keepDeclared({ deployment }: Task): Promise<boolean> {
  if (deployment.leader === undefined) return false;
  const names = deployment.slots.slice(0, deployment.values.replicas).map(pod => pod.config.name);
  for (
    let left = SCALE_DOWN_STEPS_MAX;
    left > 0 && !(await takeScaleDownStep(deployment, names));
    left--
  )
    await sleep(deployment.context, STEP_MS);
  return true;
}

export async function shrinkStore({ pod: { root, member } }: Task): Promise<boolean> {
  if (root === null || !member?.alarms.isFull) return false;
  await root.call(calls.compact, { revision: member.kv.store.revision, physical: true });
  await root.call(calls.defragment, {});
  return true;
}

export async function disarmAlarms({ pod: { root, member } }: Task): Promise<boolean> {
  for (const alarm of member?.alarms.raised() ?? [])
    await root?.call(calls.alarm, { ...alarm, action: AlarmAction.DEACTIVATE });
  return root !== null;
}
