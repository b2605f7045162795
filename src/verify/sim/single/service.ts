// One fault in a healthy service of one, two, three or five instances, with the options that joinCluster() chooses for a
// store. Nothing acknowledged may be lost, and the outage is bounded by the table in docs/reference/guarantees.md.

import { optionsWithStore } from '../../../library/instances/base/defaults.ts';
import { isHeld } from '../../../shared/coordination/locks/lock.ts';
import { createPlatform, episodeStats } from '../instances/instances-run.ts';
import type { Platform } from '../instances/platform.ts';
import type { Application, Pod } from '../instances/pod.ts';
import { SimCheckpoints } from '../instances/sim-checkpoints.ts';
import { Prng } from '../time/prng.ts';
import { World } from '../time/world.ts';
import type { FaultClass, Plan, SimResult, SimulateOptions } from '../types.ts';
import { CALL_EVERY_MS, JOB, longestGap, ServiceCalls } from './service-calls.ts';
import { crashAll, type Fault, type Outcome, SERVICE_OUTAGE_MS } from './service-fault.ts';
import { disturbStandbys, disturbStore } from './store-faults.ts';

/** A store call takes up to this long. */
const STORE_MS_MAX = 5;
/** Until the next run is due, another instance takes it over, and the lock of the dead one has expired. */
const JOB_MS = 1000 + 1000 + JOB.ttlMs + 1000;
const AFTERWARDS_MS = 4000;

const FAULTS: Partial<Record<FaultClass, Fault>> = {
  vanish: crashOne,
  totalLoss: crashAll,
  cutOff: silenceOne,
  rollOut: crashLoop,
  scale: stopOne,
  checkpointFault: disturbStore,
  isolatedReplicas: (platform, chance) =>
    chance.pick([endHolder, disturbStandbys])(platform, chance),
};

export async function runSingleServiceFault(
  options: SimulateOptions,
  plan: Plan,
): Promise<SimResult> {
  const { seed } = options;
  const chance = Prng.stream(seed, 'fault', 1);
  const world = new World();
  const calls = new ServiceCalls(world);
  const checkpoints = new SimCheckpoints(world, Prng.stream(seed, 'store'), STORE_MS_MAX);
  const application: Application = {
    options: pod => optionsWithStore({ store: checkpoints.for(pod.process) }),
    run: (...args) => calls.run(...args),
  };
  const hasMesh = chance.chance(0.3);
  const platform = createPlatform(options, plan, {
    world,
    checkpoints,
    application,
    voters: 5,
    hasMesh,
  });
  const { judge, watch } = platform.parts;
  watch.expectedFailure = 'takeover';
  watch.keepsAllKeys = true;
  const [name] = plan.classes;
  const pods = platform.start(name === 'isolatedReplicas' ? Math.max(2, plan.nodes) : plan.nodes);
  if (name === 'isolatedReplicas') isolate(platform, pods);
  else await platform.settle();
  await platform.until('the locks', () => pods.every(({ id }) => calls.heldLocks.has(id)));
  await platform.pass(plan.durationMs);
  const faults = [];
  if (name !== undefined && options.only?.faults?.includes(1) !== false && !world.halted) {
    const timeMs = world.nowMs;
    const outcome = await FAULTS[name]!(platform, chance);
    judge.happened(name);
    faults.push({ number: 1, timeMs, class: name, what: `${outcome.what}, of ${pods.length}` });
    await platform.pass(outcome.boundMs + JOB_MS + AFTERWARDS_MS);
    checkOutage(platform, calls, outcome, timeMs);
    await checkJobs(platform, calls, outcome.pods[0]!);
  }
  const { violation } = judge;
  const stats = episodeStats(world, judge, platform.network, {
    ...calls.counts,
    restarts: platform.started,
  });
  const record = { stats, faults, operations: [], trace: [], hash: world.hash };
  return { ok: violation === null, seed, stack: 'node', plan, violation, ...record };
}

function checkOutage(
  { parts }: Platform,
  calls: ServiceCalls,
  outcome: Outcome,
  faultMs: number,
): void {
  const { judge, world } = parts;
  const {
    what,
    boundMs,
    pods,
    keepsLocks = false,
    failsNoCall = false,
    fromMs = faultMs,
  } = outcome;
  const within = (node: number, kind: string, ms: number, msMax: number) =>
    judge.check(
      'outage',
      node,
      ms <= msMax,
      () => `${kind} failed for ${ms} ms when ${what}, but ${msMax} ms are allowed`,
    );
  for (const { id, startedMs } of pods) {
    const gapMs = longestGap(calls.served.get(id) ?? [], Math.max(fromMs, startedMs), world.nowMs);
    within(id, 'calls', gapMs, boundMs + CALL_EVERY_MS);
    const isKept = !keepsLocks || startedMs >= faultMs || isHeld(calls.heldLocks.get(id)!);
    judge.check('holder', id, isKept, () => `a healthy instance lost its lock when ${what}`);
    const failure = calls.failures.find(({ node, atMs }) => node === id && atMs > faultMs);
    judge.check(
      'outage',
      id,
      !failsNoCall || !failure,
      () => `a call failed at ${failure!.atMs} ms when ${what}: ${failure!.text}`,
    );
  }
  const firstMs = Math.max(fromMs, Math.min(...pods.map(({ startedMs }) => startedMs)));
  within(0, 'runs', longestGap(calls.runs, firstMs, world.nowMs), boundMs + JOB_MS);
}

async function checkJobs(
  platform: Platform,
  calls: ServiceCalls,
  { node, process }: Pod,
): Promise<void> {
  const expected = [...calls.jobs];
  let names: Set<string> | null = null;
  const list = async () => {
    names = new Set((await node!.schedules.list()).map(({ name }) => name));
  };
  await platform.until('the list of jobs', () => {
    if (names === null) process.enter(() => void list().catch(() => {}));
    return names !== null;
  });
  const isWrong = ([name, exists]: [string, boolean]) =>
    calls.jobs.get(name) === exists && names?.has(name) === !exists;
  const wrong = expected.filter(isWrong).map(([name]) => name);
  platform.parts.judge.check(
    'handOver',
    0,
    wrong.length === 0,
    () => `these are lost, or back: ${wrong.join(', ')}`,
  );
}

/** The process ends, and its pod stays listed. */
async function crashOne(platform: Platform, chance: Prng): Promise<Outcome> {
  const [victim, ...others] = chance.shuffle(platform.pods);
  const restartMs = others.length > 0 && chance.chance(0.3) ? null : chance.pick([0, 500, 4000]);
  platform.crash(victim!, restartMs);
  if (others.length === 0) await platform.pass(restartMs! + 1);
  const pods = others.length > 0 ? others : platform.pods;
  return { what: 'one crashed', boundMs: SERVICE_OUTAGE_MS.evidentCrash, pods, keepsLocks: true };
}

/** Its machine freezes, or is cut off from the others and perhaps from the store. It stays listed. */
async function silenceOne(platform: Platform, chance: Prng): Promise<Outcome> {
  const [victim, ...others] = chance.shuffle(platform.pods);
  const pods = others.length > 0 ? others : platform.start();
  const how = chance.pick(['froze', 'lost its network', 'lost its peers']);
  if (how === 'froze') victim!.pause(600_000, false);
  // The simulated network would answer the probes of a frozen process.
  platform.cut([victim!]);
  if (how === 'lost its network') platform.parts.checkpoints!.unreachableBy.add(victim!.id);
  return { what: `one ${how}`, boundMs: SERVICE_OUTAGE_MS.silence, pods };
}

/** The new pod of a rollout ends a few seconds after each start. */
async function crashLoop(platform: Platform, chance: Prng): Promise<Outcome> {
  const { pods } = platform;
  let [bad] = platform.start();
  for (const backOffMs of [0, 10_000, null]) {
    await platform.pass(chance.between(600, 5000));
    platform.crash(bad!, backOffMs);
    if (backOffMs !== null) await platform.pass(backOffMs + 1);
    bad = platform.pods.at(-1);
  }
  return {
    what: 'a new pod kept crashing',
    boundMs: SERVICE_OUTAGE_MS.evidentCrash,
    pods,
    keepsLocks: true,
  };
}

async function stopOne(platform: Platform, chance: Prng): Promise<Outcome> {
  const [victim, ...others] = chance.shuffle(platform.pods);
  victim!.stop();
  if (others.length === 0) await platform.until('the exit', () => platform.isEmpty);
  const pods = others.length > 0 ? others : platform.start();
  return { what: 'one stopped', boundMs: SERVICE_OUTAGE_MS.storeDown, pods, keepsLocks: true };
}

/** No instance reaches another, and the one with the lease ends. */
async function endHolder(platform: Platform, chance: Prng): Promise<Outcome> {
  const holder = platform.pods.find(({ node }) => node!.isLeader)!;
  const pods = platform.pods.filter(pod => pod !== holder);
  if (chance.chance(0.5)) {
    holder.kill();
    return { what: 'the holder of standbys crashed', boundMs: SERVICE_OUTAGE_MS.silence, pods };
  }
  holder.stop();
  const boundMs = SERVICE_OUTAGE_MS.storeDown;
  return {
    what: 'the holder of standbys stopped',
    boundMs,
    pods,
    keepsLocks: true,
    failsNoCall: true,
  };
}

function isolate(platform: Platform, pods: readonly Pod[]): void {
  for (const pod of pods) {
    platform.parts.listing.alone.add(pod.address);
    platform.cut([pod]);
  }
}
