// Draws a run's plan from its seed: cluster size, settings, fault classes and their rates. A tenth of the seeds have no
// faults and a quarter have one class only, because one fault can mask the effect of another (swarm testing).

import { LIMITS } from '../../../core/engine/driver/driver-types.ts';
import { DEFAULTS } from '../../../core/engine/raft/config.ts';
import { BATCH_BYTES_TARGET } from '../../../core/engine/storage/open.ts';
import { Prng } from '../time/prng.ts';
import {
  FAULT_CLASSES,
  type FaultClass,
  NODE_FAULT_CLASSES,
  type Plan,
  type SimulateOptions,
  type Stack,
} from '../types.ts';
import { drawServerPlan, runsServers, withinServerLimits } from './server-plan.ts';
import { drawSinglePlan, isOfService } from './single-plan.ts';
import { drawTheme, type Theme, themedPlan } from './themes.ts';

/** These classes are rare, because each destroys a node. */
const COSTLY: readonly FaultClass[] = ['bitRot', 'staleSector', 'misdirected', 'lostDisk'];
/**
 * These classes have their own random streams; adding them to the common draw would change the run of every recorded
 * seed.
 */
const ROLLBACKS: readonly FaultClass[] = ['oldImage', 'fsyncLie'];
const TIMING: readonly FaultClass[] = ['suspend', 'settings', 'slowApply'];
const LATE: readonly FaultClass[] = [...ROLLBACKS, ...TIMING, 'lostState'];
const DRAWN = FAULT_CLASSES.filter(name => !LATE.includes(name));
/** The fastest clock then runs 10 % faster than the slowest, which is the most that lease reads allow. */
const DRIFT_PPM_MAX = 47_000;
/** The limit of sessions in a simulation. Hardly any run opens more sessions. */
export const SESSIONS_MAX = 64;
/** Classes that describe the constant behaviour of links and disks, rather than scheduled events. */
export const AMBIENT: ReadonlySet<FaultClass> = new Set([
  'loss',
  'delay',
  'duplicate',
  'reorder',
  'corrupt',
  'held',
  'tornWrites',
  'snapshot',
  'settings',
  'slowApply',
  'narrow',
  'founders',
]);

export function drawPlan(options: SimulateOptions): Plan {
  const chance = Prng.stream(options.seed, 'plan');
  const { theme, themed } = drawThemed(options);
  const drawn = themed.classes ?? drawClasses(chance);
  const classes = options.plan?.classes ?? drawMore(options, theme, drawn);
  const has = (name: FaultClass) => classes.includes(name);
  const beyondAtlas = mayDamageMajority(options.seed, classes);
  const tickMs = chance.pick([20, 50, 100]);
  const plan: Plan = {
    theme,
    nodes: chance.pick([1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 7]),
    durationMs: chance.between(20, 60) * 1000,
    ...drawSettings(chance, tickMs, has('snapshot')),
    batchBytesTarget: drawBatchBytes(options.seed),
    ...drawNetwork(chance, has),
    syncMs: has('slowDisk') ? chance.logUniform(5, 80) : chance.logUniform(0.5, 4),
    driftPpm: has('clock') ? Math.round(chance.logUniform(100, DRIFT_PPM_MAX)) : 0,
    faultEveryMs: Math.round(chance.logUniform(300, 10_000)),
    classes,
    beyondAtlas,
    ...drawClients(chance),
    ...drawRareSettings(options, classes),
    probeEveryMs: chance.between(10, 40) * 1000,
    liveness: true,
  };
  const single = (kind: 'nodes' | 'servers' | 'service') =>
    options.plan?.singleFault === true && drawSinglePlan(options.seed, kind, options.plan);
  if (runsServers(options.plan))
    return withinServerLimits({
      ...plan,
      ...drawServerPlan(options.seed, options.plan),
      ...options.plan,
      ...single('servers'),
    });
  const stack = stackOf(options);
  const store = stack === 'kv' ? storePlan(plan, Prng.stream(options.seed, 'store plan')) : {};
  const node = stack === 'node' ? nodePlan(Prng.stream(options.seed, 'node plan'), has) : {};
  return {
    ...plan,
    ...themed,
    ...store,
    ...node,
    ...options.plan,
    classes,
    ...single(isOfService(options.plan) ? 'service' : 'nodes'),
  };
}

export function stackOf({ stack = 'core', plan }: SimulateOptions): Stack {
  return plan?.singleFault === true && !runsServers(plan) ? 'node' : stack;
}

/**
 * Gives a store run either leases or sessions. A retried revocation takes long, and the checker cannot tell which of
 * two overlapping ones created a revision.
 */
function storePlan({ leaseShare }: Plan, chance: Prng): Partial<Plan> {
  const sessionShare = leaseShare === 0 && chance.chance(0.5) ? 0.5 : 0;
  return { sessionShare, durableMachine: false };
}

/** Settings that a node's users cannot change have their production values. A tick is a fifth of a heartbeat. */
function nodePlan(chance: Prng, has: (name: FaultClass) => boolean): Partial<Plan> {
  const { appendEntriesMax, inflightMessagesMax, uncommittedBytesMax } = DEFAULTS;
  return {
    appendEntriesMax,
    inflightMessagesMax,
    uncommittedBytesMax,
    preVoteShare: 1,
    sessionsMax: LIMITS.sessionsMax,
    snapshotChunkBytes: LIMITS.snapshotChunkBytes,
    durableMachine: false,
    tickMs: chance.pick([10, 20]),
    heartbeatTicks: 5,
    electionTicks: chance.pick([25, 50]),
    // A heartbeat takes a few milliseconds at most, and what was missed in an outage takes seconds.
    bytesPerMs: has('narrow') ? Math.round(chance.logUniform(30, 300)) : 0,
  };
}

/** True for a tenth of the runs with damage. In all other runs a quorum of disks stays intact. */
function mayDamageMajority(seed: number, classes: readonly FaultClass[]): boolean {
  const damages = classes.some(name => COSTLY.includes(name));
  return damages && Prng.stream(seed, 'atlas').chance(0.1);
}

/** A plan that names its classes gets no others. */
function drawThemed(options: SimulateOptions) {
  const { seed, plan } = options;
  const chance = Prng.stream(seed, 'theme');
  const isFree = plan?.classes === undefined;
  const drawn = isFree ? (drawParts(options) ?? drawTheme(chance)) : null;
  const theme = plan?.theme === undefined ? drawn : plan.theme;
  return { theme, themed: theme === null ? {} : themedPlan(theme, chance) };
}

/** Draws the theme `parts`. It is rare because its runs are slow, and is skipped if the plan sets the batch size. */
function drawParts({ seed, plan }: SimulateOptions): Theme | null {
  if (plan?.batchBytesTarget !== undefined) return null;
  return Prng.stream(seed, 'parts').chance(0.02) ? 'parts' : null;
}

function drawClasses(chance: Prng): FaultClass[] {
  const kind = chance.float();
  if (kind < 0.1) return [];
  if (kind < 0.35) return [chance.pick(DRAWN)];
  const share = 0.15 + 0.6 * chance.float();
  return DRAWN.filter(name => chance.chance(COSTLY.includes(name) ? share / 2 : share));
}

/** Adds the fault classes that only some stacks support. */
function drawMore(
  { seed, stack }: SimulateOptions,
  theme: Theme | null,
  drawn: readonly FaultClass[],
): readonly FaultClass[] {
  const classes = withTimingFaults(seed, theme, drawn);
  if (stack !== 'node' || classes.length === 0) return classes;
  const chance = Prng.stream(seed, 'node classes');
  return [...classes, ...NODE_FAULT_CLASSES.filter(() => chance.chance(0.4))];
}

/** Adds timing faults, most often in runs with lease reads. */
function withTimingFaults(
  seed: number,
  theme: Theme | null,
  drawn: readonly FaultClass[],
): readonly FaultClass[] {
  const classes = withLostStates(seed, theme, withRollbacks(seed, theme, drawn));
  const chance = Prng.stream(seed, 'timing');
  if (classes.length <= 1) return classes;
  const share = theme === 'lease' ? 0.5 : 0.15;
  return [...classes, ...TIMING.filter(() => chance.chance(share))];
}

/** Adds the `lostState` fault, most often in runs with frequent snapshots. */
function withLostStates(
  seed: number,
  theme: Theme | null,
  classes: readonly FaultClass[],
): readonly FaultClass[] {
  const share = theme === 'snapshots' || theme === 'damage' ? 0.4 : 0.15;
  const isDrawn = classes.length > 1 && Prng.stream(seed, 'lost states').chance(share);
  return isDrawn ? [...classes, 'lostState'] : classes;
}

/** Adds disk rollbacks to one in four runs with faults, sometimes as the only fault. */
function withRollbacks(
  seed: number,
  theme: Theme | null,
  classes: readonly FaultClass[],
): readonly FaultClass[] {
  const chance = Prng.stream(seed, 'forgetting');
  if (classes.length === 0) return classes;
  if (classes.length === 1) return chance.chance(0.1) ? [chance.pick(ROLLBACKS)] : classes;
  const share = theme === 'damage' ? 0.5 : 0.15;
  return [...classes, ...ROLLBACKS.filter(() => chance.chance(share))];
}

/** Draws rare settings, each from its own random stream. A plan that lists its fault classes gets none of them. */
function drawRareSettings({ seed, stack, plan }: SimulateOptions, classes: readonly FaultClass[]) {
  const seldom = <T>(name: string, share: number, draw: (chance: Prng) => T, usual: T): T => {
    const chance = Prng.stream(seed, name);
    return plan?.classes === undefined && chance.chance(share) ? draw(chance) : usual;
  };
  return {
    leaseShare: stack === 'kv' ? seldom('leases', 0.5, () => 0.2, 0) : 0,
    // Without a fault nobody campaigns but in the beginning, when all may do so together.
    preVoteShare: classes.length > 0 ? seldom('preVote', 0.08, () => 0.5, 1) : 1,
    commitsTravelAlong: seldom('news of commits', 0.6, () => true, false),
    readsAskQuorum: seldom('rounds of reads', 0.6, () => true, false),
    marksLeaderships: seldom('marks', 0.8, () => true, false),
    uncommittedBytesMax: seldom(
      'uncommitted',
      0.05,
      chance => Math.round(chance.logUniform(16, 512)),
      DEFAULTS.uncommittedBytesMax,
    ),
    emptyDiskShare: seldom('empty disks', 1, () => 0.5, 0),
    sessionsMax: seldom('sessions', 0.08, chance => chance.pick([2, 4]), SESSIONS_MAX),
  };
}

function drawSettings(chance: Prng, tickMs: number, snapshots: boolean) {
  const electionTicks = chance.pick([6, 10, 10, 20]);
  return {
    tickMs,
    electionTicks,
    heartbeatTicks: chance.pick([1, 1, 2]),
    appendEntriesMax: chance.pick([1, 4, 64, 4096]),
    inflightMessagesMax: chance.pick([1, 2, 8, 256]),
    trailingEntries: snapshots ? chance.pick([0, 5, 50]) : chance.pick([0, 100, 5000]),
    // Every plan keeps clock drift within the 10 % that lease reads assume.
    leaseReads: chance.chance(0.2),
    snapshotCount: snapshots ? Math.round(chance.logUniform(10, 100)) : chance.pick([200, 10_000]),
    snapshotChunkBytes: chance.pick([256, 4096, 262_144]),
    requestTimeoutMs: chance.pick([1000, 3000, 5000]),
    segmentBytes: chance.pick([16_384, 32_768, 131_072, 262_144]),
    alignBytes: chance.pick([512, 512, 512, 1024, 4096]),
    durableMachine: chance.chance(0.25),
    turnUs: chance.pick([0, 0, 0, 100, 2000]),
  };
}

/**
 * Usually the production batch size, which no run reaches; sometimes so small that a crash can fall between two parts
 * of a write.
 */
function drawBatchBytes(seed: number): number {
  const chance = Prng.stream(seed, 'batches');
  return chance.chance(0.25) ? Math.round(chance.logUniform(100, 1600)) : BATCH_BYTES_TARGET;
}

function drawNetwork(chance: Prng, has: (name: FaultClass) => boolean) {
  const rate = (name: FaultClass, max: number) => (has(name) ? chance.logUniform(0.002, max) : 0);
  return {
    encode: has('corrupt') || chance.chance(0.1),
    delayMs: has('delay') ? chance.logUniform(2, 60) : chance.logUniform(0.1, 2),
    bytesPerMs: 0,
    lossRate: rate('loss', 0.3),
    duplicateRate: rate('duplicate', 0.3),
    reorderRate: rate('reorder', 0.5),
    corruptRate: rate('corrupt', 0.1),
    queueMessagesMax: chance.pick([8, 64, 4096]),
  };
}

function drawClients(chance: Prng) {
  return {
    clients: chance.between(1, 10),
    operationsPerSecond: Math.round(chance.logUniform(4, 64)),
    sessionShare: chance.pick([0, 0.5, 1]),
    readShare: chance.pick([0.1, 0.3, 0.6]),
    keys: chance.pick([1, 3, 10]),
    clientTimeoutMs: chance.between(2, 20) * 1000,
  };
}
