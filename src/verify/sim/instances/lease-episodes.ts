// Platform events in which only the lease in the checkpoint store keeps running instances from forming two clusters.

import { majority } from '../../../core/engine/raft/quorum.ts';
import { isHeld, type Lock } from '../../../shared/coordination/locks/lock.ts';
import type { Prng } from '../time/prng.ts';
import type { Platform } from './platform.ts';
import { LEASE_MS, LONG_TTL_MS, type Pod } from './pod.ts';

/** A scenario in which a proxy or firewall refuses or resets the connections between some running instances and the rest. */
export async function rejectedPort(platform: Platform, chance: Prng): Promise<void> {
  if (!(await prepare(platform, chance))) return;
  const { rejecting, watch } = platform.parts;
  const { pods, voters } = platform;
  const some = chance.shuffle(pods).slice(0, chance.between(1, pods.length));
  const groups = chance.chance(0.3) ? some.map(pod => [pod]) : [some];
  const hasQuorum = [...groups, pods.filter(pod => !some.includes(pod))].some(
    group => group.filter(pod => voters.includes(pod)).length >= majority(voters.length),
  );
  // A new leader may be elected too late for the lease of these runs, which is short.
  const isCalm = hasQuorum && !some.some(({ node }) => node!.isLeader) && chance.chance(0.5);
  if (!isCalm) expectTakeover(platform);
  for (const group of groups) {
    platform.cut(group);
    for (const { address } of group) rejecting.add(address);
  }
  watch.readsOften = true;
  if (isCalm) await platform.pass(chance.below(5 * LEASE_MS));
  else await disturb(platform, chance);
  await finish(platform);
}

/**
 * A scenario in which instances that see only themselves start beside a working cluster, like a migration script. Nothing
 * may change.
 */
export async function isolatedReplicas(platform: Platform, chance: Prng): Promise<void> {
  if (!(await prepare(platform, chance))) return;
  const { checkpoints, judge } = platform.parts;
  const { voters } = platform;
  const strangers = startApart(platform, chance);
  // One voter that reaches the store is enough.
  if (chance.chance(0.8))
    for (const pod of chance.shuffle(voters).slice(1)) checkpoints!.unreachableBy.add(pod.id);
  await platform.pass(chance.between(2 * LEASE_MS, 5 * LEASE_MS));
  const areStandbys = strangers.every(({ node }) => !node?.cluster);
  judge.check('founding', 0, areStandbys, () => 'a cluster has started beside a live lease');
  if (chance.chance(0.5))
    for (const pod of strangers) pod[chance.pick(['stop', 'kill'] as const)]();
  await finish(platform);
}

/** A scenario in which the holder pauses, crashes, stops or loses the store while standbys wait; and so do its successors. */
export async function pausedHolder(platform: Platform, chance: Prng): Promise<void> {
  if (!(await prepare(platform, chance))) return;
  const standbys = startApart(platform, chance);
  expectTakeover(platform);
  if (chance.chance(0.35)) await pauseAtGrant(platform, standbys, chance);
  await disturb(platform, chance);
  await finish(platform);
}

/**
 * Prepares the service for a scenario with a store. Returns false without a store. Often shrinks the service, because single
 * instances have their own rules.
 */
export async function prepare(platform: Platform, chance: Prng): Promise<boolean> {
  const { checkpoints, anyReplicaCount, listing } = platform.parts;
  if (checkpoints === null) return false;
  const { isWrong } = listing;
  platform.deleteIdle();
  const size = anyReplicaCount ? chance.pick([1, 1, 2, 3, 9]) : chance.pick([3, 9]);
  for (const pod of chance.shuffle(platform.pods).slice(size)) pod.stop();
  await platform.settle();
  await platform.audit();
  listing.isWrong = isWrong;
  return true;
}

export function startApart(platform: Platform, chance: Prng): Pod[] {
  const { listing, anyReplicaCount, watch } = platform.parts;
  const pods = platform.start(anyReplicaCount ? chance.between(1, 3) : 3);
  const areAlone = anyReplicaCount && chance.chance(0.7);
  for (const { address } of pods) (areAlone ? listing.alone : listing.apart).add(address);
  for (const group of areAlone ? pods.map(pod => [pod]) : [pods]) platform.cut(group);
  watch.readsOften = true;
  return pods;
}

export function expectTakeover(platform: Platform): void {
  platform.parts.watch.expectedFailure = 'takeover';
}

async function disturb(platform: Platform, chance: Prng): Promise<void> {
  for (let left = chance.between(2, 5); left > 0; left--) {
    if (chance.chance(0.5)) disturbStore(platform, chance);
    if (chance.chance(0.7)) disturbHolder(platform, chance);
    await platform.pass(chance.below(3 * LEASE_MS));
    if (chance.chance(0.6)) platform.parts.checkpoints!.heal();
  }
}

/** The holder pauses with a long lock, and the standbys ask for the same lock. */
async function pauseAtGrant(
  platform: Platform,
  standbys: readonly Pod[],
  chance: Prng,
): Promise<void> {
  const holder = holderOf(platform);
  const request = ({ node, process }: Pod, granted: (lock: Lock) => void) =>
    process.enter(() => {
      const options = { ttlMs: LONG_TTL_MS, waitMs: LONG_TTL_MS };
      node?.lock(`long ${platform.started}`, options).then(granted, () => {});
    });
  request(chance.pick(holder), first => {
    for (const pod of holder) pod.pause(LONG_TTL_MS, false);
    const text = () => 'a successor grants a lock that is still held';
    for (const pod of standbys)
      request(pod, () => platform.parts.judge.check('holder', pod.id, !isHeld(first), text));
  });
  await platform.pass(LONG_TTL_MS);
}

function disturbStore(platform: Platform, chance: Prng): void {
  const { checkpoints, judge } = platform.parts;
  const fault = chance.pick([
    'slow',
    'flaky',
    'flaky',
    'down',
    'unwritable',
    'restarting',
    'forbidden',
    'holder',
    'some',
  ] as const);
  judge.happened('checkpointFault');
  if (fault !== 'holder' && fault !== 'some') checkpoints!.fault = fault;
  else {
    const pods =
      fault === 'holder' ? holderOf(platform) : platform.pods.filter(() => chance.chance(0.5));
    for (const { id } of pods) checkpoints!.unreachableBy.add(id);
  }
}

function disturbHolder(platform: Platform, chance: Prng): void {
  const kind = chance.pick(['pause', 'pause', 'suspend', 'kill', 'stop', 'pauseOne'] as const);
  const ms = chance.below(4 * LEASE_MS);
  const pods = kind === 'pauseOne' ? chance.shuffle(platform.pods).slice(0, 1) : holderOf(platform);
  for (const pod of pods) {
    if (kind === 'kill' || kind === 'stop') pod[kind]();
    else pod.pause(ms, kind === 'suspend');
  }
}

/** The instances of the cluster, or the candidate, that the store names. */
export function holderOf({ parts, pods }: Platform): Pod[] {
  const { state, cluster, taker } = parts.checkpoints!.lease;
  return pods.filter(({ id, node }) =>
    state === 'running' ? node?.cluster === cluster : taker.startsWith(`${id}/`),
  );
}

export async function finish(platform: Platform): Promise<void> {
  const { watch } = platform.parts;
  platform.start(Math.max(0, 3 - platform.pods.length));
  await platform.settle();
  watch.readsOften = false;
}
