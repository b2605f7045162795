// Platform events for a service of instances: scaling, rollouts, crashes and partitions. Each starts from a stable
// cluster.

import { majority } from '../../../core/engine/raft/quorum.ts';
import type { Prng } from '../time/prng.ts';
import type { InstanceFaultClass } from '../types.ts';
import { expectTakeover, isolatedReplicas, pausedHolder, rejectedPort } from './lease-episodes.ts';
import type { Platform } from './platform.ts';
import { LEASE_MS, LOST_AFTER_MS, TTL_MS } from './pod.ts';

type Episode = (platform: Platform, chance: Prng) => Promise<void>;

export const EPISODES = {
  scale,
  rollOut,
  vanish,
  cutOff,
  totalLoss,
  splitList,
  fewReplicas,
  scaleToZero,
  rejectedPort,
  isolatedReplicas,
  pausedHolder,
} satisfies Partial<Record<InstanceFaultClass, Episode>>;

const FOUNDERS_MIN = 3;
/** The pace at which voters may be killed: each is replaced after five seconds. */
const KILL_EVERY_MS = 6000;

/** From the crash of one of two instances until the survivor works again. Without refusals it takes `lostAfterMs`. */
const TAKE_OVER_MS_MAX = 8000;

/** A scenario in which instances start, crash, pause and are partitioned while the first ones try to bootstrap. */
export async function roughStart(platform: Platform, chance: Prng): Promise<void> {
  platform.start(chance.between(2, 4));
  for (let left = chance.between(2, 6); left > 0; left--) {
    await untilFounding(platform, chance.below(4000));
    await platform.pass(chance.below(150));
    platform.network.healAll();
    strike(platform, chance);
  }
  await platform.pass(chance.below(6000));
  platform.start(Math.max(0, FOUNDERS_MIN - platform.pods.length));
}

async function untilFounding(platform: Platform, ms: number): Promise<void> {
  const members = () => platform.pods.filter(({ node }) => node?.cluster).length;
  const before = members();
  for (let left = ms; left > 0 && (before > 0 || members() === 0); left -= 5)
    await platform.pass(5);
}

function strike(platform: Platform, chance: Prng): void {
  const { world } = platform.parts;
  const pod =
    platform.pods.find(({ node }) => node?.cluster && chance.chance(0.5)) ??
    chance.pick(platform.pods);
  const kind = chance.pick(['start', 'start', 'kill', 'stop', 'pause', 'cut'] as const);
  if (kind === 'cut') return platform.cut([pod, chance.pick(platform.pods)]);
  if (kind === 'pause') return world.pause(pod.process, world.now + chance.below(8_000_000));
  if (kind !== 'start') pod[kind]();
  platform.start();
}

/** While the journal takes no writes, no voter is replaced. A successor may have to take over, and must lose nothing. */
function allowForOutage({ parts: { checkpoints, watch } }: Platform): void {
  if (checkpoints?.fault) watch.expectedFailure ??= 'takeover';
}

/** Any number of instances is told to stop at once. */
async function scale(platform: Platform, chance: Prng): Promise<void> {
  platform.start(Math.max(0, chance.between(4, 9) - platform.pods.length));
  if (chance.chance(0.5)) await platform.settle();
  for (const pod of chance.shuffle(platform.pods).slice(chance.between(1, 5))) pod.stop();
  await platform.settle();
  platform.start(Math.max(0, FOUNDERS_MIN - platform.pods.length));
}

/**
 * A rolling update as in a Deployment: an old instance is told to stop once enough are ready, without waiting for its
 * exit.
 */
async function rollOut(platform: Platform, chance: Prng): Promise<void> {
  const { world, checkpoints } = platform.parts;
  allowForOutage(platform);
  // No instance becomes ready while the store is down.
  if (checkpoints?.fault)
    world.after(chance.below(5 * LEASE_MS) * 1000, 'check', null, () => checkpoints.heal());
  const old = chance.shuffle(platform.pods);
  const surge = chance.pick([1, 2, old.length]);
  // A Deployment rounds its 25 % down, so it never stops its only pod first.
  const unavailable = chance.below(Math.min(2, old.length));
  while (old.length > 0) {
    const going = old.splice(0, surge);
    const fresh = platform.start(going.length);
    for (const pod of going.splice(0, unavailable)) pod.stop();
    await platform.until('readiness', () => fresh.every(({ isReady }) => isReady));
    for (const pod of going) pod.stop();
  }
}

/** Kills a minority of the voters at once, or one voter after another. */
async function vanish(platform: Platform, chance: Prng): Promise<void> {
  allowForOutage(platform);
  const bearable = platform.voters.length - majority(platform.voters.length);
  for (const count of bearable > 1 && chance.chance(0.5) ? [1, 1, 1] : [bearable]) {
    for (const pod of chance.shuffle(platform.voters).slice(0, count)) pod.kill();
    platform.start(count);
    await platform.pass(KILL_EVERY_MS);
  }
}

/** Partitions some instances, which stay listed, for longer than it takes to declare unlisted ones lost. */
async function cutOff(platform: Platform, chance: Prng): Promise<void> {
  const { world, checkpoints } = platform.parts;
  const some = chance.shuffle(platform.pods).slice(chance.between(1, platform.pods.length - 1));
  // With a store, a single silent instance holds up no takeover.
  if (checkpoints !== null && [1, platform.pods.length - 1].includes(some.length))
    expectTakeover(platform);
  const ms = chance.below(1.8 * LOST_AFTER_MS);
  if (chance.chance(0.7)) platform.cut(some);
  else for (const pod of some) world.pause(pod.process, world.now + ms * 1000);
  await platform.pass(ms);
}

async function totalLoss(platform: Platform, chance: Prng): Promise<void> {
  const { watch, checkpoints } = platform.parts;
  watch.expectedFailure = 'loss';
  // Without a store, the writes so far must reach every voter, so that any survivor preserves them.
  if (checkpoints === null) await platform.pass(2000);
  const { pods, voters } = platform;
  const dead = chance.chance(0.3) ? pods : chance.shuffle(voters).slice(0, majority(voters.length));
  if (dead === pods && checkpoints === null) watch.forgetWrites();
  for (const pod of dead) pod.kill();
  platform.start(dead.length);
}

/** The service shrinks to one or two instances. Of two, one is cut off for long, or crashes. */
async function fewReplicas(platform: Platform, chance: Prng): Promise<void> {
  const { watch, listing, checkpoints, anyReplicaCount } = platform.parts;
  if (!anyReplicaCount) return;
  platform.deleteIdle();
  for (const pod of chance.shuffle(platform.pods).slice(chance.between(1, 2))) pod.stop();
  await platform.settle();
  await platform.audit();
  const [victim, survivor] = chance.shuffle(platform.pods);
  if (survivor !== undefined && chance.chance(0.4)) await cutOff(platform, chance);
  else if (survivor !== undefined) {
    watch.expectedFailure = 'loss';
    // Discovery forgets the stopped instances, and the writes so far reach the survivor.
    await platform.pass(2000);
    platform.crash(victim!, chance.chance(0.5) ? null : chance.below(6000));
    const hasTakenOver = () =>
      survivor.isReady && !survivor.node!.instances.some(({ id }) => id === victim!.id);
    if (!listing.isWrong && !checkpoints?.fault)
      await platform.until(
        'the survivor',
        hasTakenOver,
        TAKE_OVER_MS_MAX + (checkpoints ? 2 * LEASE_MS : 0),
      );
    platform.deleteIdle();
  } else await rollOut(platform, chance);
  await platform.settle();
  await platform.audit();
  platform.start(FOUNDERS_MIN - platform.pods.length);
}

/** All instances stop gracefully, and new ones start later. The store may be unreadable at first. */
async function scaleToZero(platform: Platform, chance: Prng): Promise<void> {
  const { watch, checkpoints, judge } = platform.parts;
  if (checkpoints === null) return;
  const { fault } = checkpoints;
  checkpoints.heal();
  platform.deleteIdle();
  await platform.settle();
  watch.expectsRestart = true;
  for (const pod of chance.shuffle(platform.pods)) {
    pod.stop();
    if (chance.chance(0.3)) await platform.pass(chance.below(1500));
  }
  await platform.until('the last exit', () => platform.isEmpty);
  await platform.pass(chance.below(10_000));
  checkpoints.fault = fault;
  const fresh = platform.start(chance.between(FOUNDERS_MIN, 6));
  if (fault !== 'unreadable' && fault !== 'damaged' && fault !== 'down') return;
  await platform.pass(chance.below(20_000));
  const isBlocked = fresh.every(({ node }) => !node?.cluster);
  judge.check('handOver', 0, isBlocked, () => 'a cluster has started without its checkpoint');
}

/** New instances that see only each other bootstrap a second cluster; then discovery lists all instances again. */
async function splitList(platform: Platform, chance: Prng): Promise<void> {
  const { watch, listing, judge, checkpoints } = platform.parts;
  if (checkpoints !== null) return isolatedReplicas(platform, chance);
  const older = platform.pods[0]!.node!.cluster;
  watch.expectedFailure = 'split';
  watch.alarmed.clear();
  const fresh = platform.start(FOUNDERS_MIN);
  for (const { address } of fresh) listing.apart.add(address);
  platform.cut(fresh);
  await platform.until('a second cluster', () => fresh.every(({ isReady }) => isReady));
  await platform.pass(chance.below(5000));
  await platform.settle();
  judge.check(
    'founding',
    0,
    watch.alarmed.size === 2,
    () => 'a cluster did not report the split brain',
  );
  judge.check(
    'founding',
    0,
    fresh[0]!.node?.cluster === older,
    () => 'the older cluster has yielded',
  );
  watch.expectedFailure = 'loss';
  await platform.pass(TTL_MS);
}
