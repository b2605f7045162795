// A run of interchangeable instances: a start, then platform events (episodes.ts), each followed by a check of the
// settled cluster. Replicas are replaced here, so the per-replica oracles do not apply; service-invariants.ts has the
// invariants.

import { SimNetwork } from '../environment/sim-network.ts';
import { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import { World } from '../time/world.ts';
import type {
  FaultClass,
  FaultRecord,
  Plan,
  SimResult,
  SimStats,
  SimulateOptions,
} from '../types.ts';
import { BatchedNetwork } from './batched-network.ts';
import { EPISODES, roughStart } from './episodes.ts';
import { Platform } from './platform.ts';
import type { PodParts } from './pod.ts';
import { Scripts } from './scripts.ts';
import { ServiceInvariants } from './service-invariants.ts';
import { CHECKPOINT_FAULTS, SimCheckpoints } from './sim-checkpoints.ts';
import { SimDiscovery } from './sim-discovery.ts';

const LEASE_EPISODES = ['rejectedPort', 'isolatedReplicas', 'pausedHolder', 'pausedHolder'];

export function createPlatform(
  { seed, properties }: SimulateOptions,
  plan: Plan,
  more: Partial<PodParts> = {},
): Platform {
  const { world = new World() } = more;
  const judge = new Judge(world, properties ?? null);
  const network = createNetwork(world, seed, plan);
  const chance = Prng.stream(seed, 'instance options');
  const anyReplicaCount = chance.chance(0.6);
  const checkpoints = chance.chance(0.65) ? new SimCheckpoints(world, chance) : null;
  const parts: PodParts = {
    seed,
    plan,
    world,
    judge,
    listing: new SimDiscovery(world, Prng.stream(seed, 'listing')),
    wires: new BatchedNetwork(world, network),
    watch: new ServiceInvariants(judge),
    refusing: new Set(),
    rejecting: new Set(),
    voters: Prng.stream(seed, 'voters').pick([3, 5] as const),
    anyReplicaCount,
    checkpoints,
    hasMesh: checkpoints !== null && chance.chance(0.5),
  };
  return new Platform({ ...parts, ...more }, network);
}

export class InstancesRun {
  readonly #options: SimulateOptions;
  readonly #platform: Platform;
  readonly #faults: FaultRecord[] = [];

  constructor(options: SimulateOptions, plan: Plan) {
    this.#options = options;
    this.#platform = createPlatform(options, plan);
  }

  async run(): Promise<SimResult> {
    const { seed, plan, world, judge } = this.#platform.parts;
    const scripts = this.#strikes(0, 'clientChurn') ? new Scripts(this.#platform) : null;
    await this.#start(Prng.stream(seed, 'start'));
    const end = world.nowMs + plan.durationMs;
    for (let number = 1; !world.halted && world.nowMs < end; number++) {
      await this.#episode(number, Prng.stream(seed, 'episode', number));
    }
    if (scripts !== null && !world.halted) await scripts.audit();
    if (!world.halted) await this.#platform.checkHealed();
    const { violation } = judge;
    const record = { stats: this.#stats(), faults: this.#faults, operations: [], trace: [] };
    return {
      ok: violation === null,
      seed,
      stack: this.#options.stack ?? 'core',
      plan,
      violation,
      hash: world.hash,
      ...record,
    };
  }

  async #start(chance: Prng): Promise<void> {
    const platform = this.#platform;
    this.#setConditions(0, chance);
    if (chance.chance(0.6) && this.#strikes(0, 'roughStart')) await roughStart(platform, chance);
    else platform.start(chance.between(3, 9));
    await platform.settle();
    await platform.audit();
  }

  async #episode(number: number, chance: Prng): Promise<void> {
    const platform = this.#platform;
    const isOfLease = platform.parts.checkpoints !== null && chance.chance(0.4);
    const name = chance.pick(
      isOfLease ? LEASE_EPISODES : Object.keys(EPISODES),
    ) as keyof typeof EPISODES;
    this.#setConditions(number, chance);
    if (this.#strikes(number, name)) await EPISODES[name](platform, chance);
    await platform.settle();
    await platform.audit();
  }

  /** The faults that last for an episode, whatever happens in it. Only the first may have pods that start late. */
  #setConditions(number: number, chance: Prng): void {
    const platform = this.#platform;
    const { listing, checkpoints } = platform.parts;
    listing.isWrong = chance.chance(0.5) && this.#strikes(number, 'wrongList');
    platform.deleteIdle();
    if (chance.chance(0.4) && this.#strikes(number, 'refusingAddress')) {
      for (let left = chance.between(1, 3); left > 0; left--)
        platform.listIdle(number === 0 && chance.chance(0.6) ? chance.below(6000) : null);
    }
    if (checkpoints !== null && chance.chance(0.5) && this.#strikes(number, 'checkpointFault'))
      checkpoints.fault = chance.pick(CHECKPOINT_FAULTS);
  }

  /** Records the fault, unless the plan or the caller leaves it out. */
  #strikes(number: number, fault: FaultClass): boolean {
    const { plan, world, judge } = this.#platform.parts;
    if (!plan.classes.includes(fault) || this.#options.only?.faults?.includes(number) === false)
      return false;
    judge.happened(fault);
    this.#faults.push({
      number,
      timeMs: world.nowMs,
      class: fault,
      what: `${fault}, with ${this.#platform.pods.length} instances`,
    });
    return true;
  }

  #stats(): SimStats {
    const { parts, network, started: restarts } = this.#platform;
    return episodeStats(parts.world, parts.judge, network, { ...parts.watch.counts, restarts });
  }
}

/** The statistics of a run in episodes, which does not observe the Raft cores. */
export function episodeStats(
  world: World,
  { checks, faults, marks }: Judge,
  network: Pick<SimNetwork, 'delivered'>,
  counts: Pick<SimStats, 'operations' | 'acknowledged' | 'restarts'> & Partial<SimStats>,
): SimStats {
  const { operations, acknowledged, restarts, membershipChanges = 0 } = counts;
  const { elections = 0, failed = 0 } = counts;
  return {
    steps: 0,
    elections,
    failed,
    snapshotsTaken: 0,
    snapshotsInstalled: 0,
    membershipChanges,
    checks,
    faults,
    marks,
    restarts,
    operations,
    acknowledged,
    committed: acknowledged,
    unknown: operations - acknowledged - failed,
    messages: network.delivered,
    simulatedMs: world.nowMs,
    events: world.events,
  };
}

/** A network with TCP's behaviour: links can be cut, but otherwise lose nothing. */
export function createNetwork(world: World, seed: number, plan: Plan): SimNetwork {
  const rates = { lossRate: 0, duplicateRate: 0, reorderRate: 0, corruptRate: 0 };
  const links = {
    encode: false,
    holdsOverRestart: false,
    takesChanges: true,
    delayUs: plan.delayMs * 1000,
  };
  const watch = { sent() {}, happened() {}, corruptionUnnoticed() {} };
  return new SimNetwork(
    world,
    Prng.stream(seed, 'network'),
    { ...plan, ...rates, ...links },
    watch,
  );
}
