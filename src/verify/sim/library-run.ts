// One simulation of a cluster of nodes, from seed to result. Users' state machines run here, and `kontiki/testing` bundles this
// file. So it imports none of the project's own simulations, which run.ts chooses.

import type { Input } from '../../core/engine/raft/io.ts';
import type { TraceEvent } from '../../core/engine/raft/trace.ts';
import { type CalmParts, checkElections, idleTime, isCalm } from './calm.ts';
import { AppliedTable } from './cluster/applied.ts';
import { Cluster } from './cluster/cluster.ts';
import { SimNetwork } from './environment/sim-network.ts';
import { Faults } from './faults/faults.ts';
import { DRIVER_ACCESS, Operator } from './faults/operator.ts';
import { drawSchedule } from './faults/schedule.ts';
import { drawPlan, stackOf } from './faults/swarm.ts';
import { Liveness } from './liveness.ts';
import { Judge } from './oracles/judge.ts';
import { Shadow } from './oracles/shadow.ts';
import { Traffic } from './oracles/traffic.ts';
import { Prng } from './time/prng.ts';
import { World } from './time/world.ts';
import { TraceRing } from './trace-ring.ts';
import type { Plan, SimResult, SimStats, SimulateOptions } from './types.ts';
import { type ClientPool, Clients } from './workloads/clients.ts';
import type { CreateWorkload, Workload } from './workloads/workload.ts';

export const TRACE_MAX = 400;

/** The parts of a running simulation. */
export interface ClusterParts {
  readonly world: World;
  readonly seed: number;
  readonly plan: Plan;
  readonly judge: Judge;
  readonly applied: AppliedTable;
  readonly cluster: Cluster;
  readonly network: SimNetwork;
  readonly faults: Faults;
  readonly clients: ClientPool;
  readonly workload: Workload;
}

/** Takes the place of the drawn faults, in a plan with `singleFault`. */
export type FaultScript = (parts: ClusterParts) => Promise<void>;

/** Runs one seed with this workload. It ignores the faults of servers. */
export async function simulateCluster(
  options: SimulateOptions,
  createWorkload: CreateWorkload,
  script?: FaultScript,
): Promise<SimResult> {
  const simulation = new Simulation(options, createWorkload);
  await simulation.run(script);
  return simulation.result();
}

class Simulation {
  readonly #options: SimulateOptions;
  readonly #plan: Plan;
  readonly #world = new World();
  readonly #judge: Judge;
  readonly #shadow: Shadow;
  readonly #applied: AppliedTable;
  readonly #network: SimNetwork;
  readonly #workload: Workload;
  readonly #cluster: Cluster;
  readonly #operator: Operator;
  readonly #faults: Faults;
  readonly #clients: ClientPool;
  readonly #trace: TraceRing;
  readonly #calm: CalmParts;
  readonly #traffic = new Traffic();
  /** For each node, the number of the start in which it took its last step. */
  readonly #steppedIn = new Map<number, number>();

  constructor(options: SimulateOptions, createWorkload: CreateWorkload) {
    this.#options = options;
    const { seed } = options;
    const plan = drawPlan(options);
    this.#plan = plan;
    this.#judge = new Judge(this.#world, options.properties ?? null);
    this.#shadow = new Shadow(this.#judge);
    this.#applied = new AppliedTable(this.#judge);
    const world = this.#world;
    const judge = this.#judge;
    const shadow = this.#shadow;
    const applied = this.#applied;
    this.#trace = new TraceRing(options.traceMax ?? TRACE_MAX);
    this.#network = this.#createNetwork();
    if (options.onTrace !== undefined) this.#network.departures = new WeakMap();
    const { keys, readShare, leaseShare } = plan;
    this.#workload = createWorkload({ seed, judge, applied, keys, readShare, leaseShare });
    const workload = this.#workload;
    const common = { world, seed, plan, judge, shadow };
    const cluster = new Cluster({
      ...common,
      applied,
      network: this.#network,
      workload,
      onTrace: (event, input) => this.#traced(event, input),
    });
    this.#cluster = cluster;
    const hands = workload.hands ?? DRIVER_ACCESS;
    this.#operator = new Operator({ ...common, cluster, hands });
    this.#faults = new Faults({
      ...common,
      cluster,
      network: this.#network,
      operator: this.#operator,
      hasBirths: workload.hasBirths === true,
      flood: (member, count, chance) => this.#clients.flood(member, count, chance),
    });
    const counts = () => ({
      elections: shadow.elections,
      messages: this.#traffic.messages,
      statuses: this.#traffic.statuses,
    });
    this.#calm = { world, plan, judge, counts };
    const only = setOf(options.only?.operations);
    const clientParts = { ...common, cluster, applied, workload, only };
    this.#clients = workload.createClients?.(clientParts) ?? new Clients(clientParts);
  }

  async run(script?: FaultScript): Promise<void> {
    try {
      await this.#phases(script);
    } catch (error) {
      const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
      this.#judge.fail('A-53', 0, `the run threw: ${text}`);
    }
  }

  async #phases(script?: FaultScript): Promise<void> {
    const { seed } = this.#options;
    const world = this.#world;
    const plan = this.#plan;
    const cluster = this.#cluster;
    const schedule = plan.singleFault ? [] : drawSchedule(seed, plan);
    this.#workload.begin?.({ world, seed, plan, cluster, network: this.#network });
    for (const member of cluster.members) cluster.start(member);
    if (isCalm(plan) && this.#workload.isBusy !== true) await idleTime(this.#calm);
    this.#clients.start();
    if (!plan.singleFault) this.#operator.start();
    this.#faults.start(schedule, setOf(this.#options.only?.faults));
    this.#probeLater(Prng.stream(seed, 'probes'));
    if (script !== undefined) await script(this.#parts);
    else await world.runUntil(world.now + plan.durationMs * 1000);
    if (this.#judge.violation !== null) return;
    if (isCalm(plan)) checkElections(this.#calm);
    this.#faults.end();
    this.#operator.ended = true;
    if (plan.liveness && !plan.beyondAtlas) await this.#live();
    this.#clients.stop();
    if (this.#judge.violation === null) this.#checkTraffic();
    if (this.#judge.violation === null) this.#workload.finish();
  }

  get #parts(): ClusterParts {
    return {
      seed: this.#options.seed,
      world: this.#world,
      plan: this.#plan,
      judge: this.#judge,
      cluster: this.#cluster,
      network: this.#network,
      faults: this.#faults,
      applied: this.#applied,
      clients: this.#clients,
      workload: this.#workload,
    };
  }

  async #live(): Promise<void> {
    const { seed } = this.#options;
    const liveness = new Liveness({
      world: this.#world,
      plan: this.#plan,
      judge: this.#judge,
      cluster: this.#cluster,
      network: this.#network,
      shadow: this.#shadow,
      workload: this.#workload,
      chance: Prng.stream(seed, 'liveness'),
      clients: this.#clients,
      operator: this.#operator,
    });
    await liveness.run();
  }

  result(): SimResult {
    const { violation } = this.#judge;
    return {
      ok: violation === null,
      seed: this.#options.seed,
      stack: stackOf(this.#options),
      plan: this.#plan,
      violation,
      hash: this.#world.hash,
      stats: this.#stats(),
      faults: this.#faults.records,
      operations: this.#clients.called,
      trace: this.#trace.events(),
    };
  }

  #checkTraffic(): void {
    this.#traffic.check(this.#judge, this.#plan, {
      simulatedMs: this.#world.nowMs,
      members: this.#cluster.members.length,
      // Nodes also write without clients: lock renewals, schedule runs and membership records.
      operations: Math.max(this.#clients.called.length, this.#shadow.commitIndex),
    });
  }

  #createNetwork(): SimNetwork {
    const { seed } = this.#options;
    const plan = this.#plan;
    const judge = this.#judge;
    const shadow = this.#shadow;
    const mood = {
      delayUs: plan.delayMs * 1000,
      bytesPerMs: plan.bytesPerMs,
      lossRate: plan.lossRate,
      duplicateRate: plan.duplicateRate,
      reorderRate: plan.reorderRate,
      corruptRate: plan.corruptRate,
      queueMessagesMax: plan.queueMessagesMax,
      holdsOverRestart: plan.classes.includes('held'),
      takesChanges: true,
      encode: plan.encode,
      crashHints: plan.crashHints === true,
      noRefusals: plan.noRefusals === true,
      singleFault: plan.singleFault === true,
    };
    return new SimNetwork(this.#world, Prng.stream(seed, 'network'), mood, {
      sent: message => {
        this.#traffic.sent(message);
        shadow.sent(message);
        this.#faults.onSent(message);
      },
      happened: what => judge.happened(what),
      corruptionUnnoticed: message => {
        judge.fail('corruption', message.to, `changed bytes became a message: ${message.kind}`);
      },
    });
  }

  #traced(event: TraceEvent, input: Input): void {
    this.#trace.push(this.#world.nowMs, event);
    this.#faults.onStep(event);
    this.#workload.afterStep?.(event);
    const { onTrace } = this.#options;
    if (onTrace === undefined) return;
    const sentAt =
      input.kind === 'receive' ? this.#network.departures?.get(input.message) : undefined;
    const down = this.#downBeside(event.node);
    onTrace(this.#world.nowMs, event, sentAt === undefined ? null : sentAt / 1000, down);
  }

  /** A node counts as down until the first step of its process. */
  #downBeside(node: number): number[] {
    const { members } = this.#cluster;
    this.#steppedIn.set(node, this.#cluster.member(node)!.starts);
    return members
      .filter(
        ({ id, incarnation, starts }) =>
          id !== node && (incarnation === null || this.#steppedIn.get(id) !== starts),
      )
      .map(({ id }) => id);
  }

  #probeLater(chance: Prng): void {
    const us = this.#plan.probeEveryMs * 1000 * (0.5 + chance.float());
    this.#world.after(us, 'check', null, () => {
      this.#cluster.probe(chance.pick(this.#cluster.members));
      this.#probeLater(chance);
    });
  }

  #stats(): SimStats {
    const { counts } = this.#clients;
    const { classes } = this.#plan;
    const cluster = this.#cluster;
    const faults = { ...this.#judge.faults };
    const { snapshotsTaken } = cluster;
    if (classes.includes('snapshot') && snapshotsTaken > 0) faults.snapshot = snapshotsTaken;
    return {
      simulatedMs: this.#world.nowMs,
      events: this.#world.events,
      steps: cluster.steps,
      messages: this.#network.delivered,
      committed: this.#shadow.commitIndex,
      elections: this.#shadow.elections,
      ...counts,
      restarts: cluster.restarts,
      snapshotsTaken,
      snapshotsInstalled: cluster.snapshotsInstalled,
      membershipChanges: this.#operator.changes,
      checks: { ...this.#judge.checks, ...this.#shadow.checks },
      faults,
      marks: this.#judge.marks,
    };
  }
}

function setOf(numbers: readonly number[] | undefined): ReadonlySet<number> | null {
  return numbers === undefined ? null : new Set(numbers);
}
