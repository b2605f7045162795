// A fault of a service (service.ts), and the outage that it may cause.

import type { Platform } from '../instances/platform.ts';
import type { Pod } from '../instances/pod.ts';
import type { Prng } from '../time/prng.ts';

export const SERVICE_OUTAGE_MS = { evidentCrash: 5000, silence: 15_000, storeDown: 3000 } as const;

export interface Outcome {
  readonly what: string;
  readonly boundMs: number;
  /** The instances that must serve again, each within the bound from its start or the fault. */
  readonly pods: readonly Pod[];
  readonly keepsLocks?: boolean;
  readonly failsNoCall?: boolean;
  /** If set, the outage is measured from this time instead of the fault. */
  readonly fromMs?: number;
}

export type Fault = (platform: Platform, chance: Prng) => Promise<Outcome>;

/** Deletes all pods by force, and starts successors with other addresses. */
export async function crashAll(platform: Platform): Promise<Outcome> {
  const { pods } = platform;
  for (const pod of pods) pod.kill();
  return {
    what: 'all vanished',
    boundMs: SERVICE_OUTAGE_MS.silence,
    pods: platform.start(pods.length),
  };
}
