// The plans with exactly one fault in a healthy cluster of the default timing. Each kind of deployment lists its faults
// here, injects one of them, and reports its calls to the oracle in single/outage.ts.

import { Prng } from '../time/prng.ts';
import type { FaultClass, Plan } from '../types.ts';

/** The faults that strike one member. */
const OF_A_MEMBER: readonly FaultClass[] = [
  ...(['crash', 'crash', 'crash', 'close', 'pause', 'partition', 'partition'] as const),
  ...(['reset', 'transfer', 'slowDisk', 'fsyncError', 'fullDisk', 'lostDisk'] as const),
];

/** The fault classes from which a run with a single fault draws. A class that is listed twice is drawn twice as often. */
export const SINGLE_FAULTS: Readonly<
  Record<'nodes' | 'servers' | 'service', readonly FaultClass[]>
> = {
  nodes: OF_A_MEMBER,
  service: [
    ...(['vanish', 'vanish', 'cutOff', 'cutOff', 'totalLoss', 'rollOut', 'scale'] as const),
    ...(['checkpointFault', 'checkpointFault', 'isolatedReplicas'] as const),
  ],
  servers: [
    ...OF_A_MEMBER,
    ...(['crashAtOperation', 'bitRot', 'lostState', 'lateVolume', 'oldImage'] as const),
    ...(['clockAhead', 'backupsMissing', 'backupsFull'] as const),
  ],
};

/** The share of faults that strike the leader. */
export const LEADER_SHARE = 0.7;

export function isOfService({ classes = [] }: Partial<Plan> = {}): boolean {
  return classes.some(name => SINGLE_FAULTS.service.includes(name));
}

/** Replaces the parts of a plan that would be further faults. Of the given classes, the run gets one that it knows. */
export function drawSinglePlan(
  seed: number,
  kind: keyof typeof SINGLE_FAULTS,
  given: Partial<Plan> = {},
): Partial<Plan> {
  const random = Prng.stream(seed, 'single fault');
  const classes = SINGLE_FAULTS[kind].filter(name => given.classes?.includes(name) ?? true);
  const timing =
    kind === 'servers'
      ? { tickMs: 100, heartbeatTicks: 1, electionTicks: 10 }
      : { tickMs: 20, heartbeatTicks: 5, electionTicks: 50 };
  return {
    theme: null,
    beyondAtlas: false,
    liveness: false,
    ...timing,
    lossRate: 0,
    duplicateRate: 0,
    reorderRate: 0,
    corruptRate: 0,
    driftPpm: 0,
    bytesPerMs: 0,
    queueMessagesMax: 4096,
    encode: false,
    requestTimeoutMs: 5000,
    nodes: random.pick(kind === 'service' ? [1, 1, 2, 2, 2, 3, 5] : [3, 3, 3, 5]),
    // The slowest draws are 230 times these means, and must not amount to a second fault.
    delayMs: random.logUniform(0.1, 0.3),
    syncMs: random.logUniform(0.2, 0.5),
    turnUs: random.pick([20, 200]),
    snapshotCount: random.pick([40, 150, 10_000]),
    trailingEntries: random.pick([5, 50, 5000]),
    operationsPerSecond: random.pick([2, 4, 10]),
    // The time for which the cluster is healthy before the fault.
    durationMs: random.between(1000, 6000),
    ...given,
    classes: classes.length === 0 ? [] : [random.pick(classes)],
  };
}
