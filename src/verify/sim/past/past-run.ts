// A run in which disks are rolled back further than Raft tolerates. Acknowledged writes are lost here, so the usual
// oracles do not apply; instead, no two nodes may diverge silently (divergence-checker.ts). Two phases alternate:
// - day: a majority starts, the others start later or not at all, and clients write and read on all nodes;
// - night: all nodes lose power, and the disks are copied and perhaps tampered with (backups.ts).

import { majority } from '../../../core/engine/raft/quorum.ts';
import type { TraceEvent } from '../../../core/engine/raft/trace.ts';
import { SimNetwork } from '../environment/sim-network.ts';
import { pastFaultsOf } from '../faults/plan-kinds.ts';
import { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import { World } from '../time/world.ts';
import type { TraceRing } from '../trace-ring.ts';
import type { FaultRecord, Plan, SimResult, SimStats, SimulateOptions } from '../types.ts';
import { Backups } from './backups.ts';
import { DivergenceChecker } from './divergence-checker.ts';
import { Host } from './host.ts';

/** In election timeouts: enough for an election and some writes. */
const HALF_DAY = 4;
const OPERATIONS_A_HALF_DAY_MAX = 40;

export class PastRun {
  readonly #options: SimulateOptions;
  readonly #plan: Plan;
  readonly #trace: TraceRing;
  readonly #world = new World();
  readonly #judge: Judge;
  readonly #watch: DivergenceChecker;
  readonly #network: SimNetwork;
  readonly #hosts: readonly Host[];
  readonly #backups: Backups;
  readonly #faults: FaultRecord[] = [];
  readonly #counts = {
    steps: 0,
    operations: 0,
    acknowledged: 0,
    restarts: 0,
    snapshotsInstalled: 0,
  };

  constructor(options: SimulateOptions, plan: Plan, trace: TraceRing) {
    this.#options = options;
    this.#plan = plan;
    this.#trace = trace;
    this.#judge = new Judge(this.#world, options.properties ?? null);
    this.#watch = new DivergenceChecker(this.#judge);
    this.#network = this.#createNetwork();
    const shared = { world: this.#world, network: this.#network, watch: this.#watch };
    const onTrace = (event: TraceEvent) => this.#traced(event);
    const parts = { ...shared, seed: options.seed, plan, counts: this.#counts, onTrace };
    this.#hosts = Array.from({ length: plan.nodes }, (_, i) => new Host(i + 1, parts));
    this.#backups = new Backups(this.#hosts);
  }

  async run(): Promise<SimResult> {
    const { seed } = this.#options;
    const world = this.#world;
    const judge = this.#judge;
    const plan = this.#plan;
    for (let day = 0; world.nowMs < plan.durationMs && judge.violation === null; day++) {
      if (day > 0) this.#night(day, Prng.stream(seed, 'night', day));
      await this.#day(day === 0, Prng.stream(seed, 'day', day));
    }
    const { violation } = judge;
    return {
      ok: violation === null,
      seed,
      stack: 'core',
      plan,
      violation,
      hash: world.hash,

      stats: this.#stats(),
      faults: this.#faults,
      operations: [],
      trace: this.#trace.events(),
    };
  }

  async #day(isFirst: boolean, chance: Prng): Promise<void> {
    const hosts = chance.shuffle(this.#hosts);
    const late = isFirst || chance.chance(0.2) ? [] : hosts.splice(majority(hosts.length));
    await this.#halfDay(hosts, chance);
    await this.#halfDay(
      late.filter(() => chance.chance(0.5)),
      chance,
    );
    this.#watch.endDay();
    for (const host of this.#hosts) host.powerOff();
    await this.#world.settle();
  }

  #halfDay(starting: readonly Host[], chance: Prng): Promise<void> {
    const world = this.#world;
    const us = HALF_DAY * this.#plan.electionTicks * this.#plan.tickMs * 1000;
    for (const host of starting) world.after(0, 'fault', null, () => host.start());
    for (let left = chance.between(4, OPERATIONS_A_HALF_DAY_MAX); left > 0; left--) {
      const writer = chance.pick(this.#hosts);
      const reader = chance.pick(this.#hosts);
      world.after(chance.below(us), 'client', null, () => {
        this.#counts.operations += 1;
        writer.write(this.#counts.operations);
        reader.read();
      });
    }
    return world.runUntil(world.now + us);
  }

  #night(number: number, chance: Prng): void {
    this.#backups.take();
    if (chance.chance(0.25) || this.#options.only?.faults?.includes(number) === false) return;
    const classes = pastFaultsOf(this.#plan);
    // The other faults do most harm once there are two histories.
    const isSetBack = classes.includes('disksSetBack') && chance.chance(0.3);
    const fault = isSetBack ? 'disksSetBack' : chance.pick(classes);
    const what = this.#backups.perform(fault, chance);
    this.#judge.happened(fault);
    this.#faults.push({ number, timeMs: this.#world.nowMs, class: fault, what });
  }

  /**
   * Messages are not encoded, because some links would then use the old wire version, which has no leadership marks.
   */
  #createNetwork(): SimNetwork {
    const links = { corruptRate: 0, encode: false, holdsOverRestart: false, takesChanges: true };
    const mood = { ...this.#plan, ...links, delayUs: this.#plan.delayMs * 1000 };
    return new SimNetwork(this.#world, Prng.stream(this.#options.seed, 'network'), mood, {
      sent() {},
      happened: what => this.#judge.happened(what),
      corruptionUnnoticed() {},
    });
  }

  #traced(event: TraceEvent): void {
    this.#counts.steps += 1;
    this.#trace.push(this.#world.nowMs, event);
    this.#options.onTrace?.(this.#world.nowMs, event, null);
  }

  #stats(): SimStats {
    const { checks, faults, marks } = this.#judge;
    const { nowMs: simulatedMs, events } = this.#world;
    const unknown = this.#counts.operations - this.#counts.acknowledged;
    return {
      ...this.#counts,
      ...this.#watch.counts,
      checks,
      faults,
      marks,
      simulatedMs,
      events,
      messages: this.#network.delivered,
      unknown,
      failed: 0,
      snapshotsTaken: 0,
      membershipChanges: 0,
    };
  }
}
