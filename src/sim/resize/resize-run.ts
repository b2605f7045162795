// A run of servers with automatic membership in a StatefulSet. In each episode the operator resizes the cluster, and may
// roll that back, while pods crash and are cut off. Then the faults end, and the cluster has to reach the declared size.
// Replicas are replaced here, so the per-replica oracles do not apply; resize-checker.ts has the invariants.

import { majority } from '../../raft/quorum.ts';
import { AddressedNetwork } from '../environment/addressed-network.ts';
import type { SimNetwork } from '../environment/sim-network.ts';
import { createNetwork, episodeStats } from '../instances/instances-run.ts';
import { Judge } from '../oracles/judge.ts';
import { Prng } from '../time/prng.ts';
import { World } from '../time/world.ts';
import type { FaultClass, FaultRecord, Plan, SimResult, SimulateOptions } from '../types.ts';
import { ResizeChecker } from './resize-checker.ts';
import { podIds } from './server-pod.ts';
import { StatefulSet } from './stateful-set.ts';

const REPLICAS_MAX = 5;
const FAULTS_MS = 20_000;
const CUT_MS_MAX = 12_000;
const SETTLE_MS = 180_000;
const STEP_MS = 500;
const WRITE_EVERY_MS = 400;

export class ResizeRun {
  readonly #options: SimulateOptions;
  readonly #plan: Plan;
  readonly #world = new World();
  readonly #judge: Judge;
  readonly #network: SimNetwork;
  readonly #checker: ResizeChecker;
  readonly #set: StatefulSet;
  readonly #faults: FaultRecord[] = [];
  #episode = 0;
  /** The time at which the last fault of this episode is over. */
  #calmAtMs = 0;

  constructor(options: SimulateOptions, plan: Plan) {
    const { seed } = options;
    const world = this.#world;
    this.#options = options;
    this.#plan = plan;
    this.#judge = new Judge(world, options.properties ?? null);
    this.#network = createNetwork(world, seed, plan);
    this.#checker = new ResizeChecker(this.#judge);
    this.#set = new StatefulSet(seed, {
      world,
      plan,
      judge: this.#judge,
      checker: this.#checker,
      wires: new AddressedNetwork(world, this.#network),
      chance: Prng.stream(seed, 'pods'),
    });
  }

  async run(): Promise<SimResult> {
    const { seed, stack = 'core', only } = this.#options;
    const [world, plan] = [this.#world, this.#plan];
    this.#set.replicas = Math.min(plan.nodes, REPLICAS_MAX);
    this.#keepWriting(Prng.stream(seed, 'writes'));
    await this.#settle();
    while (!world.halted && world.nowMs < plan.durationMs) {
      this.#episode += 1;
      if (only?.faults?.includes(this.#episode) === false) await this.#pass(FAULTS_MS);
      else await this.#play(Prng.stream(seed, 'episode', this.#episode));
    }
    const { violation } = this.#judge;
    const stats = episodeStats(world, this.#judge, this.#network, this.#checker.counts);
    const record = { stats, faults: this.#faults, operations: [], trace: [] };
    return { ok: violation === null, seed, stack, plan, violation, hash: world.hash, ...record };
  }

  async #play(chance: Prng): Promise<void> {
    const set = this.#set;
    const [from, to] = [set.replicas, chance.between(1, REPLICAS_MAX)];
    this.#checker.beginEpisode(Math.min(from, to));
    if (from === to && from >= 3 && this.#strikes('lostDisk', 'a pod is deleted with its volume')) {
      set.deleteWithVolume(chance.pick([...set.pods.values()]));
      await this.#settle();
    }
    this.#scheduleFaults(chance, from, to);
    if (from !== to) await this.#resize(chance, from, to);
    await this.#settle();
  }

  async #resize(chance: Prng, from: number, to: number): Promise<void> {
    const set = this.#set;
    const rollsBack = chance.chance(0.5) && this.#plan.classes.includes('rollBack');
    // A list that the hook has overruled stays without effect until the hook runs again, or the members get another.
    const needsHook = to < majority(from) || this.#checker.newest!.declared!.overruled.length > 0;
    const hasHook = needsHook || chance.chance(0.5);
    this.#strikes('resize', `from ${from} to ${to}, ${hasHook ? 'with' : 'without'} the hook`);
    this.#checker.allowChange();
    if (hasHook) await this.#hook(to);
    // The old pods go on running for a while, and an upgrade may be aborted before it has changed them.
    if (hasHook) await this.#pass(chance.below(6000));
    if (!rollsBack || !hasHook || chance.chance(0.7)) set.replicas = to;
    if (!rollsBack) return;
    await this.#pass(chance.below(10_000));
    this.#strikes('rollBack', `to ${from}`);
    this.#checker.allowChange();
    // A pod that starts between the hook and the change of the StatefulSet is a newcomer like any other.
    if (to > from) await this.#until('a new pod joins', () => this.#isInForce(set.replicas));
    if (hasHook || to > from || chance.chance(0.5)) await this.#hook(from);
    set.replicas = from;
  }

  #isInForce(replicas: number): boolean {
    return this.#checker.newest!.declared!.list.length >= replicas;
  }

  async #hook(keep: number): Promise<void> {
    let isDone = false;
    this.#checker.isScalingDown = true;
    await this.#until('the hook ends', () => {
      if (!isDone) this.#set.scaleDown(keep, () => (isDone = true));
      return isDone;
    });
  }

  #scheduleFaults(chance: Prng, from: number, to: number): void {
    const world = this.#world;
    const kinds = chance.pick([['crash'], ['partition'], ['crash', 'partition']] as const);
    // An old member that restarts while no newcomer answers takes the scale-up for abandoned (abandoned-scale-up.ts).
    if (to > from && kinds.length === 2)
      for (const _ of ['removed', 'added']) this.#checker.allowChange();
    this.#calmAtMs = world.nowMs + FAULTS_MS;
    for (let left = chance.below(6); left > 0; left--) {
      const [atMs, forMs] = [chance.below(FAULTS_MS), chance.between(500, CUT_MS_MAX)];
      const [kind, id] = [chance.pick(kinds), chance.between(1, Math.max(from, to))];
      const strike = () => (kind === 'crash' ? this.#crash(id) : this.#cutOff(id, forMs));
      world.after(atMs * 1000, 'fault', null, strike);
      this.#calmAtMs = Math.max(this.#calmAtMs, world.nowMs + atMs + forMs);
    }
  }

  #crash(id: number): void {
    const pod = this.#set.pods.get(id);
    if (pod !== undefined && this.#strikes('crash', `node ${id}, with a list of ${pod.replicas}`))
      this.#set.crash(pod);
  }

  #cutOff(id: number, ms: number): void {
    if (!this.#strikes('partition', `node ${id} is cut off for ${ms} ms`)) return;
    const links = podIds(REPLICAS_MAX).flatMap(other => [
      [id, other] as const,
      [other, id] as const,
    ]);
    for (const link of links) this.#network.cut(...link);
    this.#world.after(ms * 1000, 'fault', null, () => {
      for (const link of links) this.#network.heal(...link);
    });
  }

  /** Records the fault, unless the plan leaves it out. */
  #strikes(fault: FaultClass, what: string): boolean {
    if (!this.#plan.classes.includes(fault)) return false;
    this.#judge.happened(fault);
    this.#faults.push({ number: this.#episode, timeMs: this.#world.nowMs, class: fault, what });
    return true;
  }

  /** Waits until the members are the pods, and all report that. Then every pod has to have every acknowledged write. */
  async #settle(): Promise<void> {
    const set = this.#set;
    await this.#pass(Math.max(0, this.#calmAtMs - this.#world.nowMs));
    await this.#until(`the cluster has ${set.replicas} voters`, () => {
      const agrees = (id: number) => {
        const mismatch = set.pods.get(id)!.replica!.membership.mismatch;
        return (
          mismatch?.isOwnListInForce === true &&
          mismatch.absent.length + mismatch.undeclared.length === 0
        );
      };
      const hasSize = this.#checker.newest?.config.voters.length === set.replicas;
      return set.isRolledOut && hasSize && podIds(set.replicas).every(agrees);
    });
    for (const pod of set.pods.values()) pod.read(this.#checker.beginRead(pod.id));
    await this.#pass(STEP_MS);
  }

  async #until(what: string, holds: () => boolean): Promise<void> {
    const world = this.#world;
    const endMs = Math.max(world.nowMs, this.#calmAtMs) + SETTLE_MS;
    while (!world.halted && world.nowMs < endMs && !holds()) await this.#pass(STEP_MS);
    this.#judge.check('resized', 0, world.nowMs < endMs, () => {
      const { config, declared } = this.#checker.newest ?? {};
      return `waited in vain until ${what}: the voters are ${config?.voters}, and ${declared?.list} are declared`;
    });
  }

  #pass(ms: number): Promise<void> {
    return this.#world.runUntil(this.#world.now + ms * 1000);
  }

  #keepWriting(chance: Prng): void {
    const checker = this.#checker;
    this.#world.after(WRITE_EVERY_MS * 1000, 'client', null, () => this.#keepWriting(chance));
    const pod = this.#set.pods.get(chance.between(1, REPLICAS_MAX)) ?? this.#set.pods.get(1);
    const operation = ++checker.counts.operations;
    pod?.write(operation, () => checker.wrote(operation));
  }
}
