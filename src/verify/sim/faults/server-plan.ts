// The plan of a run of servers: its size, load and fault classes. server/platform/values.ts draws the servers' settings.

import { Prng } from '../time/prng.ts';
import {
  type FaultClass,
  OPERATOR_FAULT_CLASSES,
  PLATFORM_FAULT_CLASSES,
  type Plan,
  RESIZE_FAULT_CLASSES,
} from '../types.ts';

export const REPLICAS_MAX = 5;
/** A server refuses a shorter election timeout. */
const ELECTION_HEARTBEATS_MIN = 5;

/** All fault classes that act on servers. */
export const SERVER_FAULT_CLASSES: readonly FaultClass[] = [
  ...(['loss', 'delay', 'partition', 'reset', 'clock', 'transfer'] as const),
  ...(['crash', 'crashAtOperation', 'pause', 'close', 'founders'] as const),
  ...(['slowDisk', 'fsyncError', 'fullDisk', 'bitRot', 'lostDisk', 'oldImage'] as const),
  ...RESIZE_FAULT_CLASSES,
  ...PLATFORM_FAULT_CLASSES,
  ...OPERATOR_FAULT_CLASSES,
  ...(['lostState', 'settings', 'membership'] as const),
];

export function runsServers(plan: Partial<Plan> | undefined): boolean {
  const needsServers = (name: FaultClass) =>
    ['resize', ...PLATFORM_FAULT_CLASSES, ...OPERATOR_FAULT_CLASSES].includes(name);
  return plan?.servers === true || plan?.classes?.some(needsServers) === true;
}

/** Limits a plan to what servers support. Reports show the plan, so it must name only what the run does. */
export function withinServerLimits(plan: Plan): Plan {
  return {
    ...plan,
    nodes: Math.min(plan.nodes, REPLICAS_MAX),
    electionTicks: Math.max(plan.electionTicks, ELECTION_HEARTBEATS_MIN * plan.heartbeatTicks),
    classes: plan.classes.filter(name => SERVER_FAULT_CLASSES.includes(name)),
  };
}

/** Replaces the parts of the general plan that do not fit a server. */
export function drawServerPlan(seed: number, given: Partial<Plan> = {}): Partial<Plan> {
  const random = Prng.stream(seed, 'server plan');
  const share = random.pick([0.1, 0.2, 0.2, 0.4, 0.8]);
  // Most of the automation acts only when volumes are gone.
  const drawn = SERVER_FAULT_CLASSES.filter(name =>
    name === 'restoreOnPurpose'
      ? Prng.stream(seed, name).chance(0.2)
      : random.chance(name === 'lostVolumes' ? 0.6 : share),
  );
  const classes = given.classes ?? drawn;
  const delayMs = random.logUniform(2, 20);
  const lossRate = random.logUniform(0.001, 0.02);
  return {
    servers: true,
    theme: null,
    classes,
    beyondAtlas: false,
    nodes: random.pick([1, 1, 2, 3, 3, 3, 3, 3, 3, 5]),
    durationMs: random.between(60, 140) * 1000,
    faultEveryMs: random.pick([3000, 6000, 12_000]),
    tickMs: random.pick([100, 200, 200]),
    heartbeatTicks: 1,
    electionTicks: 10,
    snapshotCount: random.pick([40, 150, 10_000]),
    trailingEntries: random.pick([5, 50, 5000]),
    turnUs: random.pick([20, 200, 2000]),
    syncMs: random.logUniform(0.5, 4),
    delayMs: classes.includes('delay') ? delayMs : 0.5,
    lossRate: classes.includes('loss') ? lossRate : 0,
    driftPpm: classes.includes('clock') ? 5000 : 0,
    duplicateRate: 0,
    reorderRate: 0,
    corruptRate: 0,
    bytesPerMs: 0,
    queueMessagesMax: 4096,
    operationsPerSecond: random.pick([1, 2, 4, 10]),
  };
}
