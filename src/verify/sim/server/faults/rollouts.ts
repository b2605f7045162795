// Changes of a deployment: resizes, rollbacks, rollouts that stop halfway, wrong settings and replaced members.

import { majority } from '../../../../core/engine/raft/quorum.ts';
import type { MembershipVersion } from '../../../../core/members/address-book.ts';
import { calls } from '../../../../etcd/client/rpc/calls.ts';
import type { ServerConfig } from '../../../../etcd/server/config/config.ts';
import { REPLICAS_MAX } from '../../faults/server-plan.ts';
import { unexpected, until } from '../context.ts';
import type { Deployment } from '../platform/deployment.ts';
import type { Pod } from '../platform/pod.ts';
import { runScaleDownHook } from '../platform/scale-down-hook.ts';
import { type Faults, lasting, onePod, type Strike } from './fault.ts';

export const ROLLOUT_FAULTS: Faults = {
  async resize(strike) {
    const { platform, random, episode } = strike;
    const from = platform.main.values.replicas;
    const to = random.pick([1, 2, 3, 3, 4, REPLICAS_MAX].filter(size => size !== from));
    if (episode.struck.includes('resize')) return;
    const name = `the resize from ${from} to ${to}`;
    episode.pending.add(name);
    const kept = platform.main.slots.slice(from, to).filter(pod => pod.starts > 0);
    episode.mayMeetUnusableData = kept.some(
      ({ volume }) => strike.lineage.hasFormerClusters || volume.hasLostFiles,
    );
    resize(strike, from, to).then(() => episode.pending.delete(name), unexpected(platform.context));
    if (platform.context.plan.classes.includes('stalledRollout') && random.chance(0.5))
      await stall(strike);
  },

  /** Stops the rollout that is in progress or comes next. It also starts one, which may give the cluster a scope and a root password. */
  async stalledRollout(strike) {
    const { main } = strike.platform;
    main.configure({ memberProof: { ...main.values.config.memberProof, scope: main.namespace } });
    await stall(strike);
  },

  /** One member is restarted with a setting that it has to refuse or ignore. */
  async settings(strike) {
    const pod = onePod(strike);
    const { initialCluster, name } = pod.config;
    const flags = strike.random.pick<Partial<ServerConfig>>([
      { initialCluster: initialCluster.replace(`${name}=`, 'other=') },
      { initialClusterState: 'existing' },
      { initialCluster: '', autoMembers: true },
      { peerAutoTls: {}, autoMembers: true },
      { initialAdvertisePeerUrls: [] },
      { recoverFrom: { member: 'other', cluster: null } },
      { recoverFrom: { member: name, cluster: null } },
      { recoverFrom: { member: name, cluster: 1n } },
      { memberProof: {}, autoMembers: true },
    ]);
    if (strike.episode.hasWrongFlags) return;
    strike.record(`${pod.name} starts with a wrong ${Object.keys(flags)[0]}`);
    await withFlags(strike, pod, flags);
  },

  /** Replaces a member as with etcd: `member remove`, an empty start with the state `existing`, and `member add`. */
  async membership(strike) {
    const { main } = strike.platform;
    const pod = onePod(strike);
    const { member, config } = pod;
    if (config.autoMembers || member === null || main.values.replicas === 1) return;
    strike.record(`${pod.name} is replaced by hand`);
    strike.membership.suspend();
    const removal = await pod.root!.call(calls.memberRemove, {
      id: member.members.shownId(member.id),
    });
    if ('error' in removal || strike.episode.hasWrongFlags) return;
    pod.volume = pod.emptyVolume();
    const request = { peerUrls: [...config.initialAdvertisePeerUrls], isLearner: false };
    await Promise.all([
      withFlags(strike, pod, { initialClusterState: 'existing' }),
      lasting(strike, 0, 18_000).then(() => main.leader?.root?.call(calls.memberAdd, request)),
    ]);
  },

  /** One member is restarted with the list of a smaller cluster. */
  async staleList(strike) {
    const pod = onePod(strike);
    const listed = pod.config.initialCluster.split(',');
    const size = strike.random.between(pod.ordinal + 1, listed.length - 1);
    if (size >= listed.length || listed.length < 3 || strike.episode.hasWrongFlags) return;
    strike.record(`${pod.name} lists ${size} of ${listed.length} members`);
    strike.membership.allowStrayList();
    // If another fault stops all pods that it leaves out, the list can't be told from a scale-down (docs/adr/0033).
    const isBareMajority = size > 2 && size === majority(listed.length);
    if (isBareMajority && strike.episode.drawn.some(name => name !== 'staleList'))
      strike.membership.allowRemovalFrom(size);
    await withFlags(strike, pod, { initialCluster: listed.slice(0, size).join() });
  },
};

/** A fault in which one member's first start has a wrong token or address. */
export async function wrongFirstStart(strike: Strike): Promise<void> {
  const pod = onePod(strike);
  if (pod.deployment.values.replicas === 1) return;
  const {
    initialCluster,
    initialAdvertisePeerUrls: [url = ''],
  } = pod.config;
  const typo = url.replace(':2380', ':2390');
  const flags = strike.random.pick<Partial<ServerConfig>>([
    { initialClusterToken: 'a typo' },
    { initialAdvertisePeerUrls: [typo], initialCluster: initialCluster.replace(url, typo) },
  ]);
  strike.record(`${pod.name} first starts with a wrong ${Object.keys(flags)[0]}`);
  await withFlags(strike, pod, flags);
}

async function stall(strike: Strike): Promise<void> {
  const { main } = strike.platform;
  main.partition = strike.random.between(1, main.values.replicas);
  strike.record(`a rollout stops above pod ${main.partition - 1}`, 'stalledRollout');
  await lasting(strike, 10_000, 35_000);
  main.partition = 0;
}

async function withFlags(strike: Strike, pod: Pod, flags: Partial<ServerConfig>): Promise<void> {
  const { overrides } = pod;
  strike.episode.hasWrongFlags = true;
  pod.overrides = { ...overrides, ...flags };
  pod.kill();
  await lasting(strike, 5000, 30_000);
  strike.episode.hasWrongFlags = false;
  pod.overrides = overrides;
  pod.kill();
}

async function resize(strike: Strike, from: number, to: number): Promise<void> {
  const { platform, random, membership, episode } = strike;
  const { main, context } = platform;
  const rollsBack = random.chance(0.5) && context.plan.classes.includes('rollBack');
  // A list that the hook has overruled stays without effect until the hook runs again, or the members get another.
  const needsHook =
    to < majority(from) || !main.isRolledOut || declared(main)?.overruled.length !== 0;
  const hasHook = needsHook || random.chance(0.5);
  const hook = (replicas: number) => {
    membership.isScalingDown = true;
    return runScaleDownHook(main, replicas);
  };
  strike.record(`from ${from} to ${to}, ${hasHook ? 'with' : 'without'} the hook`);
  membership.allowSize(to);
  // An old member that restarts while no newcomer answers takes the scale-up for abandoned (abandoned-scale-up.ts).
  if (to > from && episode.drawn.some(name => name !== 'resize' && name !== 'partition'))
    for (const size of [from, to]) membership.allowSize(size);
  // The old pods go on running for a while, and an upgrade may be aborted before it has changed them.
  if (hasHook) await hook(to).then(() => lasting(strike, 0, 6000));
  if (!rollsBack || !hasHook || random.chance(0.7)) main.resize(to);
  if (!rollsBack) return;
  await lasting(strike, 0, 10_000);
  strike.record(`to ${from}`, 'rollBack');
  membership.allowSize(from);
  // A pod that starts between the hook and the change of the StatefulSet is a newcomer like any other.
  if (to > from)
    await until(context, () => (declared(main)?.list.length ?? 0) >= main.values.replicas);
  if (hasHook || to > from || random.chance(0.5)) await hook(from);
  main.resize(from);
}

function declared({ leader }: Deployment): MembershipVersion['declared'] {
  return leader?.member?.membership.committedVersion().declared;
}
