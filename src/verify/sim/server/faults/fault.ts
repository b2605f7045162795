// The form of a fault that strikes servers.

import type { SimVolume } from '../../host/files/volume.ts';
import type { Prng } from '../../time/prng.ts';
import type { FaultClass } from '../../types.ts';
import { sleep } from '../context.ts';
import type { ClusterRecord } from '../oracles/cluster-record.ts';
import type { Ledger } from '../oracles/ledger.ts';
import type { LineageOracle } from '../oracles/lineage.ts';
import type { MembershipOracle } from '../oracles/membership.ts';
import type { Platform } from '../platform/platform.ts';
import type { Pod } from '../platform/pod.ts';

/** Copies of all volumes of a healthy cluster, by ordinal. */
export interface VolumeImages {
  readonly cluster: ClusterRecord;
  readonly volumes: readonly SimVolume[];
}

/** The state of a run that faults act on. */
export interface FaultTarget {
  readonly platform: Platform;
  readonly ledger: Ledger;
  readonly lineage: LineageOracle;
  readonly membership: MembershipOracle;
  readonly images: VolumeImages[];
}

/** A stretch of faults, after which the cluster has to become healthy. */
export interface Episode {
  readonly drawn: readonly FaultClass[];
  readonly struck: FaultClass[];
  /** In a run with a single fault: the only pod that the fault may strike. */
  readonly victim?: Pod;
  /** A partition has cut only the packets to its pods. */
  isDeaf?: boolean;
  /** The victim's process has ended, and its peers can act on that. */
  isGone?: boolean;
  /** Work that waits for a working cluster, such as the chart's hook, by its description. */
  readonly pending: Set<string>;
  /** A fault has changed one member's flags, and will change them back. */
  hasWrongFlags?: boolean;
  /** A scale-up mounts a kept volume, and that has lost files, or the cluster has been replaced in this run. */
  mayMeetUnusableData?: boolean;
  /** Checks to run once the cluster is healthy. */
  readonly checks: (() => void)[];
}

export interface Strike extends FaultTarget {
  readonly episode: Episode;
  readonly random: Prng;
  /** Reports that the fault happens. One that does not apply to the cluster returns without calling this. */
  record(what: string, as?: FaultClass): void;
}

/** Resolves when the fault is over. */
export type Fault = (strike: Strike) => Promise<void> | void;
export type Faults = Partial<Record<FaultClass, Fault>>;

/** A random pod, often the leader. */
export function onePod({ platform: { main }, random, episode }: Strike): Pod {
  return episode.victim ?? ((random.chance(0.3) && main.leader) || random.pick(main.pods));
}

/** All pods, a random number of them, or those that a rollout has not reached. */
export function somePods({ platform: { main }, random, episode }: Strike, allRate: number): Pod[] {
  if (episode.victim) return [episode.victim];
  const { pods } = main;
  const outdated = pods.filter(pod => pod.values !== null && pod.values !== main.values);
  if (outdated.length > 0 && random.chance(0.5)) return outdated;
  return random.chance(allRate) ? pods : random.shuffle(pods).slice(random.below(pods.length));
}

export function namesOf(pods: readonly Pod[]): string {
  return pods.map(({ name }) => name).join(', ');
}

/** The duration of a fault. */
export function lasting({ platform, random }: Strike, minMs: number, maxMs: number): Promise<void> {
  return sleep(platform.context, random.between(minMs, maxMs));
}
