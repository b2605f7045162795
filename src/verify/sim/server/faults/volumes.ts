// Faults of the members' volumes.

import { majority } from '../../../../core/engine/raft/quorum.ts';
import type { SimVolume } from '../../host/files/volume.ts';
import type { Pod } from '../platform/pod.ts';
import { PASSWORD_FILE } from '../platform/values.ts';
import {
  type Faults,
  lasting,
  namesOf,
  onePod,
  type Strike,
  somePods,
  type VolumeImages,
} from './fault.ts';

export const VOLUME_FAULTS: Faults = {
  async slowDisk(strike) {
    if (strike.random.chance(0.3)) return hangingDisks(strike);
    const { volume, name } = onePod(strike);
    volume.slowness = strike.random.pick([20, 200, 2000]);
    strike.record(`the disk of ${name} is ${volume.slowness} times slower`);
    await lasting(strike, 1000, 15_000);
    volume.slowness = 1;
  },

  async fsyncError(strike) {
    const { volume, name } = onePod(strike);
    strike.record(`the next sync of ${name} fails`);
    volume.failNextSync = true;
    await lasting(strike, 2000, 5000);
    volume.failNextSync = false;
  },

  async fullDisk(strike) {
    const pods = strike.random.chance(0.7) ? [onePod(strike)] : somePods(strike, 0.5);
    const volumes = pods.map(({ volume }) => volume);
    const freeBytes = strike.random.pick([0, 20_000, 500_000]);
    strike.record(`${namesOf(pods)}: ${freeBytes} bytes are free`);
    for (const volume of volumes) volume.fill(freeBytes);
    await lasting(strike, 3000, 25_000);
    for (const volume of volumes) volume.fill(null);
  },

  bitRot(strike) {
    const { random } = strike;
    for (const pod of random.chance(0.8) ? [onePod(strike)] : somePods(strike, 0.5)) {
      const log = pod.config.walDir === '' ? '/kontiki/member/log' : '/wal';
      // Most damage is found only at a start.
      if (random.chance(0.8)) pod.kill();
      const where = pod.volume.rot(random, random.pick(['/', log, '/kontiki/member/db']));
      if (where !== null) strike.record(`${pod.name}: a bit flips in ${where}`);
    }
  },

  /** A part of a member's files is gone. */
  lostState(strike) {
    const pod = onePod(strike);
    const log = pod.config.walDir === '' ? '/kontiki/member/log' : '/wal';
    const path = strike.random.pick([log, '/kontiki/member/db', '/kontiki/member/identity']);
    strike.record(`${pod.name} loses ${path}`);
    pod.kill();
    pod.volume.files.rmSync(path);
    pod.volume.hasLostFiles = true;
  },

  /** One volume of a cluster that can spare it. */
  lostDisk(strike) {
    const { main } = strike.platform;
    const isStable = main.pods.every(
      pod => pod.values === main.values && pod.member?.membership.isComing === false,
    );
    if (main.values.replicas < 3 || !isStable || strike.episode.pending.size > 0) return;
    const pod = onePod(strike);
    strike.record(`${pod.name} loses its volume`);
    mount(pod, pod.emptyVolume());
  },

  lostVolumes(strike) {
    const pods = somePods(strike, 0.5);
    strike.record(`${namesOf(pods)}: the volume is lost`);
    if (pods.length === strike.platform.main.pods.length) reinstallWithPassword(strike);
    for (const pod of pods) mount(pod, pod.emptyVolume());
  },

  /** The last machines are gone for good, so the list is shortened without the hook. */
  lostMachines({ platform: { main }, random, membership, episode, record }) {
    const { replicas, config } = main.values;
    if (replicas === 1 || !config.autoMembers || episode.pending.size > 0) return;
    const left = random.between(1, replicas - 1);
    const pods = main.slots.slice(left, replicas);
    record(`${namesOf(pods)}: lost for good, and no longer declared`);
    for (const pod of pods) mount(pod, pod.emptyVolume());
    membership.allowSize(left);
    main.resize(left);
  },

  async lateVolume(strike) {
    if (strike.episode.struck.includes('lateVolume')) return;
    const pods = somePods(strike, 0.6);
    const volumes = pods.map(({ volume }) => volume);
    strike.record(`${namesOf(pods)}: started without the volume`);
    for (const pod of pods) mount(pod, pod.emptyVolume());
    await lasting(strike, 2000, 30_000);
    strike.record(`${namesOf(pods)}: the volume is mounted`);
    const isAtOnce = strike.random.chance(0.7);
    for (const [i, pod] of pods.entries()) {
      mount(pod, volumes[i]!);
      if (!isAtOnce) await lasting(strike, 0, 5000);
    }
  },

  async oldImage(strike) {
    const { images, random, lineage, membership } = strike;
    const image = random.pick(images);
    if (image === undefined) return;
    const chosen = random.chance(0.6) ? [onePod(strike)] : somePods(strike, 0.6);
    const { main, context } = strike.platform;
    const hidesFork = context.plan.classes.includes('bitRot') && random.chance(0.3);
    const others = hidesFork && main.pods.length > 2 ? [onePod(strike)] : [];
    const wanted = others.length === 0 ? chosen : main.pods.filter(pod => pod !== others[0]);
    const pods = wanted.filter(({ ordinal }) => ordinal < image.volumes.length);
    if (pods.length === 0) return;
    if (canFormMajority(strike, image, pods)) {
      lineage.allowFork(image.cluster);
      membership.suspend();
    }
    strike.record(
      `${namesOf(pods)}: the volume is back from before episode ${images.indexOf(image) + 1}`,
    );
    for (const pod of pods) mount(pod, image.volumes[pod.ordinal]!.clone());
    for (const pod of others) await returnDamaged(strike, pod);
  },
};

/** The member with the newer writes stays down while the old copies go on, and damage may destroy the evidence of that. */
async function returnDamaged(strike: Strike, pod: Pod): Promise<void> {
  const { random } = strike;
  const { volume, config, name } = pod;
  pod.holds += 1;
  pod.kill();
  strike.record(`${name} stays down, and its files are damaged`, 'bitRot');
  for (let flips = random.pick([1, 5, 50]); flips > 0; flips--)
    volume.rot(random, config.walDir === '' ? '/kontiki/member/log' : '/wal');
  if (random.chance(0.7)) {
    volume.files.rmSync('/kontiki/member/db');
    volume.hasLostFiles = true;
  }
  await lasting(strike, 8000, 15_000);
  pod.holds -= 1;
}

/** A deployment without authentication may get it now, and then restores a backup that has none. */
function reinstallWithPassword({ platform: { main, context }, random }: Strike): void {
  if (main.values.config.rootPasswordFile !== null || !main.isRolledOut || random.chance(0.3))
    return;
  context.log('run', 'the new pods have a root password');
  main.configure({ rootPasswordFile: PASSWORD_FILE });
  for (const pod of main.pods) pod.values = main.values;
}

function mount(pod: Pod, volume: SimVolume): void {
  pod.kill();
  pod.volume = volume;
}

/** Whether the old copies make a majority with the members that may lack a committed entry. */
function canFormMajority(
  { platform, lineage }: Strike,
  image: VolumeImages,
  old: readonly Pod[],
): boolean {
  const { slots, leader } = platform.main;
  const last = leader?.member?.driver.report().raft.last.index ?? Number.POSITIVE_INFINITY;
  const isCurrent = (pod: Pod) =>
    !old.includes(pod) &&
    lineage.clusterOf(pod) === image.cluster &&
    pod.member!.driver.appliedIndex >= last;
  const voters = slots.slice(0, image.volumes.length);
  return voters.filter(pod => !isCurrent(pod)).length >= majority(voters.length);
}

/** If only the followers' disks hang, the leader stays in office and commits nothing. */
async function hangingDisks(strike: Strike): Promise<void> {
  const { pods: all, leader } = strike.platform.main;
  const followers = all.filter(pod => pod !== leader);
  const mayBeFollowers = followers.length > 0 && !strike.episode.victim;
  const pods = mayBeFollowers && strike.random.chance(0.5) ? followers : somePods(strike, 0.2);
  const volumes = pods.map(({ volume }) => volume);
  strike.record(`the disks of ${namesOf(pods)} hang`);
  for (const volume of volumes) volume.isHanging = true;
  await lasting(strike, 10_000, 40_000);
  for (const volume of volumes) volume.isHanging = false;
}
