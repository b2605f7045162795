// One fault in a healthy cluster of servers. A client writes through every pod all the time. Afterwards every pod must
// have all of those writes, in the same cluster: no exception applies, and no loss can be announced.

import { textOf } from '../../../core/base/bytes.ts';
import { LEADER_SHARE } from '../faults/single-plan.ts';
import { OutageOracle, PROBE_MS } from '../single/outage.ts';
import { Prng } from '../time/prng.ts';
import { isDefinite } from './clients/caller.ts';
import { sleep, unexpected } from './context.ts';
import type { Episodes } from './faults/episodes.ts';
import type { FaultTarget } from './faults/fault.ts';
import type { Pod } from './platform/pod.ts';
import { settle } from './settle.ts';

const PREFIX = '/probe/';
/** The writes go on for this long after the fault has ended, because a member that returns may disturb the others. */
const AFTERWARDS_MS = 6000;

export async function runSingleFault(target: FaultTarget, episodes: Episodes): Promise<void> {
  const { main, context } = target.platform;
  const { plan, judge, seed } = context;
  const { pods } = main;
  const writes = new OutageOracle(
    context,
    'writes',
    pods.map(({ node }) => node),
  );
  const acknowledged: string[] = [];
  const refused: string[] = [];
  const { autoRepair } = pods[0]!.config;
  const isRollingOut = () => pods.some(({ config }) => config.autoRepair !== autoRepair);
  let count = 0;
  let isOver = false;
  const write = async (pod: Pod): Promise<void> => {
    // The remedy for a fault may be a rollout. A pod that it restarts is no sign of an outage.
    if (pod.member === null && isRollingOut()) writes.succeeded(pod.node);
    const key = `${PREFIX}${++count}`;
    const outcome = await pod.root?.put(key, '');
    if (outcome === undefined) return;
    if ('error' in outcome) {
      if (isDefinite(outcome.error)) refused.push(key);
      return;
    }
    acknowledged.push(key);
    writes.succeeded(pod.node);
  };
  const keepWriting = async (): Promise<void> => {
    for (; !isOver; await sleep(context, PROBE_MS)) {
      // The advice is to restart no other member before the repair.
      main.partition = pods.every(({ isReady }) => isReady) ? 0 : pods.length;
      for (const pod of pods) write(pod).catch(unexpected(context));
    }
  };
  keepWriting().catch(unexpected(context));
  await sleep(context, plan.durationMs);

  const [name] = plan.classes;
  const { leader } = main;
  if (leader === undefined) return judge.fail('outage', 0, 'the leader is lost without a fault');
  if (name === undefined) return;
  const random = Prng.stream(seed, 'victim');
  const isLeader = name === 'transfer' || random.chance(LEADER_SHARE);
  const victim = isLeader ? leader : (random.pick(pods.filter(pod => pod !== leader)) ?? leader);
  const { term } = leader.member!.driver;
  const episode = await episodes.runOne(name, victim);
  await sleep(context, AFTERWARDS_MS);
  await settle(target, episode);
  isOver = true;
  if (judge.violation !== null) return;
  const { isDeaf = false, isGone = false } = episode;
  const fault = { class: name, victim: victim.node, isLeader, isDeaf, isGone };
  writes.check(fault, main.leader!.member!.driver.term - term);
  judge.check('noLoss', 0, !target.lineage.hasFormerClusters, () => {
    return `one ${name} has replaced the cluster`;
  });
  // A flipped bit stays unnoticed until its record is read. That read fails, and the cluster must then heal.
  if (name === 'bitRot') {
    await victim.root?.range(PREFIX, { keysOnly: true });
    await settle(target, episode);
  }
  for (const pod of pods) await checkKept(pod, [...acknowledged], refused);
}

async function checkKept(
  pod: Pod,
  keys: readonly string[],
  refused: readonly string[],
): Promise<void> {
  const { judge } = pod.deployment.context;
  const outcome = await pod.root?.range(PREFIX, { keysOnly: true });
  if (outcome === undefined || 'error' in outcome)
    return judge.fail('heals', pod.node, `${pod.name} fails a read: ${outcome?.error.message}`);
  const found = new Set(outcome.response.kvs.map(({ key }) => textOf(key)));
  const applied = refused.find(key => found.has(key));
  judge.check(
    'A-25',
    pod.node,
    applied === undefined,
    () => `${pod.name} has ${applied}, whose write was refused`,
  );
  const lost = keys.filter(key => !found.has(key));
  judge.check('noLoss', pod.node, lost.length === 0, () => {
    return `${pod.name} lacks ${lost.length} acknowledged writes, such as ${lost[0]}`;
  });
}
