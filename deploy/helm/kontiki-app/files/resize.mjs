// The steps before Helm changes the StatefulSet. A member that is removed while it runs fails its requests. So a shrink first ends
// the surplus pods as a deploy does, and removes their members afterwards. Helm then rolls out the shorter list.

import { setTimeout } from 'node:timers/promises';
import { isReady, podsOf } from './pods.mjs';

const POLL_MS = 250;
const POLLS_MAX = 2400;
const REMOVAL_ATTEMPTS = 20;
const sleep = ms => setTimeout(ms);

/**
 * @param sizes `declared` is the length of the StatefulSet's list of peers, and `running` its number of pods. They differ
 *   after `kubectl scale`, or an interrupted shrink.
 * @param cluster The calls to Kubernetes and to the first pod's console.
 */
export async function resize(name, { declared, running, wanted }, cluster, pause = sleep) {
  const keep = count => cluster.console('scale-down', { keep: podsOf(name, count).join() });
  // Members that a shrink has removed get no vote until the command names them.
  const admit = count => keep(count).catch(error => console.log(`Ignored: ${error.message}`));
  if (wanted >= declared) return wanted === declared && running === declared ? null : admit(wanted);

  const kept = podsOf(name, wanted);
  await checkShrink(kept, declared, cluster);
  try {
    console.log(`Ending the pods beyond ${kept.at(-1)}.`);
    // A rollout that waits for a surplus pod would otherwise go on, and restart a kept one.
    await cluster.scale(wanted, declared);
    for (const surplus of podsOf(name, Math.max(declared, running)).slice(wanted)) {
      for (let polls = 0; (await cluster.pod(surplus)) !== null; polls++) {
        if (polls === POLLS_MAX) throw new Error(`${surplus} has not ended.`);
        await pause(POLL_MS);
      }
    }
    const { removed } = await retry(() => keep(wanted), pause);
    console.log(`Removed the members: ${removed.join(', ') || 'none'}.`);
  } catch (error) {
    await cluster.scale(declared, 0);
    await admit(declared);
    throw new Error(
      `The shrink has failed, and the ${declared} pods start again: ${error.message}`,
    );
  }
}

async function checkShrink(kept, declared, cluster) {
  const refuse = why => new Error(`The shrink is refused, and nothing was changed: ${why}`);
  for (const name of kept) {
    if (!isReady(await cluster.pod(name)))
      throw refuse(
        `${name} is not ready. Keep replicas=${declared} for now, and upgrade to an image and values that work. Shrink when the pods are ready.`,
      );
  }
  const { members } = await cluster.console('cluster').catch(error => {
    throw refuse(error.message);
  });
  const voters = members.filter(({ role }) => role !== 'learner');
  const staying = voters.filter(({ name, isReachable }) => kept.includes(name) && isReachable);
  if (2 * staying.length > voters.length) return;
  const majority = Math.floor(voters.length / 2) + 1;
  const steps = [
    majority > kept.length && majority < voters.length && `Shrink to ${majority} first.`,
    `To go to ${kept.length} at once, which fails some requests, run \`kubectl exec ${kept[0]} -- kontiki member scale-down --keep ${kept} --url ${cluster.url}\`, and then this upgrade again.`,
  ];
  throw refuse(
    `${staying.length} of ${voters.length} members are no majority. ${steps.filter(Boolean).join(' ')}`,
  );
}

/** The leader may have been a surplus pod, and a kept pod may restart. */
async function retry(run, pause) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await run();
    } catch (error) {
      if (attempt === REMOVAL_ATTEMPTS) throw error;
      await pause(2000);
    }
  }
}
