// Careless releases on instances and standbys, under writes and reads. Every order stays as callers have seen it, or the
// cluster reports the difference until an operator has accepted it, and the store has a state with that order. A deploy
// in which only one program has callers, or whose change is harmless, loses and reports nothing. After a crash of
// all instances, the state in the store is a checkpoint with its journal, which the previous release replays.

import type { Clock } from '../../../core/base/clock.ts';
import { pause } from '../../../core/base/clock.ts';
import { messageOf } from '../../../core/base/errors.ts';
import { optionsWithStore } from '../../../library/instances/base/defaults.ts';
import { noMachine } from '../../../library/node/interfaces/no-machine.ts';
import type { AnyStateMachine } from '../../../library/node/interfaces/state-machine.ts';
import type { KontikiNode } from '../../../library/node/runtime/node.ts';
import { createPlatform, episodeStats } from '../instances/instances-run.ts';
import type { Platform } from '../instances/platform.ts';
import type { Application, Pod, Writes } from '../instances/pod.ts';
import { SimCheckpoints } from '../instances/sim-checkpoints.ts';
import { Prng } from '../time/prng.ts';
import { World } from '../time/world.ts';
import type { FaultRecord, Plan, SimResult, SimulateOptions } from '../types.ts';
import type { ShopRelease, ShopState } from './shop.ts';
import { FIRST_RELEASE, HARMFUL, HARMLESS, ordersIn, shopOf } from './shop.ts';

const EPISODES = 2;
const WRITE_EVERY_MS = 300;
const COMPARE_MS = 3000;
/** A replica that crashes takes with it the answers that no round has compared. */
const UNCOMPARED_MS = 5 * COMPARE_MS;
/** The journal gets a result after its caller: within 50 ms and two calls to the slowest store. */
const UNRECORDED_MS = 500;
/** A release that refuses commands of the journal does not start. */
const REFUSING = ['rename', 'throws', 'refuses'];
/** Shorter than the deadline of a hand-over, which an orderly stop must not need. */
const STOP_MS = 9500;
const WAYS = ['rolling', 'rolling', 'all at once', 'recreate'] as const;
const READS = ['read', 'localRead'] as const;
const CALLS = ['order', 'order', 'order', ...READS] as const;
const ALARMS = /DIFFER|STALLED|NEWER/;

/** An order as a caller has seen it. Only a read shows the note. */
interface Answer {
  readonly id: number;
  readonly amount: number;
  readonly note?: number;
  readonly atMs: number;
  readonly pod: Pod;
}

export class ShopRun {
  readonly #platform: Platform;
  readonly #options: SimulateOptions;
  readonly #chance: Prng;
  readonly #store: SimCheckpoints | null;
  readonly #size: number;
  /** The instances reach only their store. */
  readonly #areIsolated: boolean;
  /** Null for a process without the state machine. */
  readonly #releases = new Map<Pod, ShopRelease | null>();
  /** The audit looks at them directly, because a read would count as a caller's. */
  readonly #machines = new Map<Pod, AnyStateMachine>();
  readonly #stopping = new Set<Pod>();
  readonly #told = new Set<Answer>();
  /** A stopping replica serves reads beyond its last round. Their loss may be reported, but need not be. */
  readonly #toldLate = new Set<Answer>();
  readonly #faults: FaultRecord[] = [];
  readonly #counts = { operations: 0, acknowledged: 0 };
  #release = FIRST_RELEASE;
  /** The leader has answered a standby's callers in this episode, whatever its program is. */
  #hadStandby = false;

  #takesCalls: (pod: Pod) => boolean = () => true;
  #onlyReads: (pod: Pod) => boolean = () => false;

  constructor(options: SimulateOptions, plan: Plan) {
    const world = new World();
    const chance = Prng.stream(options.seed, 'episodes');
    this.#options = options;
    this.#chance = chance;
    this.#size = chance.pick([1, 1, 2, 2, 3, 3, 4]);
    const hasStore = this.#size < 3 || chance.chance(0.8);
    this.#areIsolated = hasStore && chance.chance(0.3);
    this.#store = hasStore
      ? new SimCheckpoints(world, Prng.stream(options.seed, 'store'), chance.pick([20, 20, 200]))
      : null;
    if (this.#store !== null) this.#store.aside = [];
    const application = this.#application();
    this.#platform = createPlatform(
      options,
      { ...plan, delayMs: 1, queueMessagesMax: 4096, bytesPerMs: 0 },
      { world, application, checkpoints: this.#store, hasMesh: false },
    );
  }

  async run(): Promise<SimResult> {
    const { world, judge, plan, seed } = this.#platform.parts;
    await this.#start(this.#size);
    for (let number = 1; number <= EPISODES && !world.halted; number++)
      if (this.#options.only?.faults?.includes(number) !== false) await this.#episode(number);
    const { violation } = judge;
    const { network, started: restarts } = this.#platform;
    const stats = episodeStats(world, judge, network, { ...this.#counts, restarts });
    return {
      ok: violation === null,
      seed,
      stack: 'node',
      plan,
      violation,
      hash: world.hash,
      stats,
      faults: this.#faults,
      operations: [],
      trace: [],
    };
  }

  #application(): Application {
    return {
      options: ({ process }) => ({
        compareMs: COMPARE_MS,
        ...(this.#store && optionsWithStore({ store: this.#store.for(process) })),
      }),
      machine: pod => {
        const release = this.#releases.get(pod);
        const machine = release
          ? shopOf(release, Prng.stream(this.#options.seed, 'shop', pod.id))
          : noMachine();
        this.#machines.set(pod, machine);
        return machine;
      },
      mayFail: pod => this.#releases.get(pod) === null,
      run: (pod, node, clock) => this.#keepOrdering(pod, node, clock),
    };
  }

  async #episode(number: number): Promise<void> {
    const chance = this.#chance;
    const before = this.#release;
    const { world, judge } = this.#platform.parts;
    const [mistake, change] = chance.pick(Object.entries({ ...HARMLESS, ...HARMFUL }));
    const release = { ...before, isRewritten: chance.chance(0.5), ...change(before, number) };
    const way = chance.pick(this.#store ? WAYS : WAYS.filter(one => one !== 'recreate'));
    const callers = chance.pick(['old', 'new', 'all', 'all'] as const);
    const isRough = this.#size > 2 && way === 'rolling' && !this.#areIsolated && chance.chance(0.4);
    const hasWorker = chance.chance(0.15);
    const crashes = Prng.stream(this.#options.seed, 'crashes', number);
    const mayCrash = way === 'recreate' || (way === 'all at once' && this.#areIsolated);
    const allCrash = mayCrash && !REFUSING.includes(mistake) && crashes.chance(0.6);
    const kind = `${this.#size} ${this.#areIsolated ? 'isolated' : 'linked'} instances${this.#store ? '' : ' without a store'}`;
    const what = `${mistake} on ${kind}, ${way}, with calls to ${callers}${isRough || allCrash ? ' and crashes' : ''}${hasWorker ? ', after a worker' : ''}`;
    this.#faults.push({ number, timeMs: world.nowMs, class: 'rollOut', what });
    judge.mark(`careless.${mistake}`);
    this.#takesCalls = () => true;
    await this.#platform.pass(chance.between(500, 4000));
    if (hasWorker) await this.#runWorker();
    this.#hadStandby = false;
    const called = callers === 'old' ? before : release;
    this.#takesCalls = pod => callers === 'all' || this.#releases.get(pod) === called;
    const readers = callers === 'all' && chance.pick([before, release, false]);
    this.#onlyReads = pod => this.#releases.get(pod) === readers;
    await this.#deploy(release, way, isRough || allCrash);
    await this.#platform.pass(chance.below(3000));
    const rollsBack = release.bug !== undefined || chance.chance(0.3);
    if (rollsBack) await this.#deploy(before, way, false);
    // The calls of a standby, and of a release that returns, can be answered by the other program.
    const mayForward = rollsBack || this.#hadStandby || this.#areIsolated;
    const hasOneAnswerer =
      mistake !== 'random' && (way === 'recreate' || (callers === 'old' && !mayForward));
    await this.#audit(mistake in HARMLESS || (hasOneAnswerer && !isRough && !allCrash), before);
  }

  async #deploy(release: ShopRelease, way: (typeof WAYS)[number], isRough: boolean): Promise<void> {
    const chance = this.#chance;
    const old = this.#chance.shuffle(this.#platform.pods);
    const overlapMs = chance.pick([0, 1000, 8000]);
    this.#release = release;
    if (way === 'recreate') {
      await (isRough ? this.#crashAll(old) : this.#stop(old));
      return this.#start(this.#size);
    }
    for (const group of way === 'rolling' ? old.map(pod => [pod]) : [old]) {
      // Discovery may list an instance so late that it begins as a standby.
      const isLate = this.#store !== null && !this.#areIsolated && chance.chance(0.25);
      this.#hadStandby ||= isLate;
      await this.#start(group.length, isLate);
      await this.#platform.pass(overlapMs);
      if (isLate) this.#platform.parts.listing.alone.clear();
      if (isRough && way === 'all at once') await this.#crashAll(group);
      else if (isRough && chance.chance(0.5)) await this.#crash(group[0]!);
      else await this.#stop(group);
    }
  }

  /** The worker outlives the others if it can. */
  async #runWorker(): Promise<void> {
    const others = this.#platform.pods;
    const worker = this.#launch(null);
    this.#takesCalls = () => false;
    await this.#platform.pass(8000);
    if (this.#store !== null) await this.#stop(others);
    await this.#platform.pass(2000);
    await this.#stop(worker.process.isDead ? [] : [worker]);
    if (this.#store !== null) await this.#start(this.#size);
  }

  #launch(release: ShopRelease | null): Pod {
    const pod = this.#platform.start()[0]!;
    this.#releases.set(pod, release);
    if (this.#areIsolated) this.#platform.parts.listing.alone.add(pod.address);
    return pod;
  }

  async #start(count: number, isUnlisted = false): Promise<void> {
    const pods = Array.from({ length: count }, () => this.#launch(this.#release));
    for (const { address } of isUnlisted ? pods : [])
      this.#platform.parts.listing.alone.add(address);
    await this.#platform.until('new instances', () => pods.every(({ isReady }) => isReady));
  }

  async #stop(pods: readonly Pod[]): Promise<void> {
    for (const pod of pods) {
      this.#stopping.add(pod);
      pod.stop();
    }
    await this.#platform.until(
      'a stop',
      () => pods.every(({ process }) => process.isDead),
      STOP_MS,
    );
  }

  async #crash(pod: Pod): Promise<void> {
    const { world, judge } = this.#platform.parts;
    judge.happened('crash');
    pod.kill();
    const crashMs = world.nowMs;
    const lastId = this.#counts.operations;
    // A replica that has forwarded a call passes the answer on only when it has applied the command too.
    await this.#platform.pass(8100);
    this.#forget(({ id, atMs }) => id <= lastId && crashMs - atMs < UNCOMPARED_MS);
  }

  #forget(isExempt: (answer: Answer) => boolean): void {
    for (const answer of this.#told) if (isExempt(answer)) this.#told.delete(answer);
  }

  async #crashAll(pods: readonly Pod[]): Promise<void> {
    const { world, judge } = this.#platform.parts;
    judge.happened('crash');
    for (const pod of pods) pod.kill();
    const recordedUntilMs = world.nowMs - UNRECORDED_MS;
    // Answers for standbys may still be in the store.
    await this.#platform.pass(1000);
    // The journal records results, so a replay can change a note unnoticed.
    this.#forget(({ atMs, note }) => atMs > recordedUntilMs || note !== undefined);
    await this.#platform.until(
      'a takeover',
      () =>
        this.#platform.pods.length === 0 || this.#platform.pods.some(({ node }) => node?.isLeader),
    );
  }

  async #audit(mustBeQuiet: boolean, before: ShopRelease): Promise<void> {
    const platform = this.#platform;
    const { judge, world } = this.#platform.parts;
    const { acknowledged } = this.#counts;
    // Callers of all instances would otherwise get answers from states that the last deploy has left different.
    await platform.pass(COMPARE_MS);
    this.#takesCalls = () => true;
    this.#onlyReads = () => false;
    await platform.until('writes', () => this.#counts.acknowledged > acknowledged + 3);
    this.#takesCalls = () => false;
    await platform.pass(COMPARE_MS);
    if (world.halted) return;
    const ordersOn = (pod: Pod) =>
      (this.#machines.get(pod) as unknown as { state: ShopState }).state.orders;
    await platform.until(
      'equal states',
      () => new Set(platform.pods.map(pod => JSON.stringify(ordersOn(pod)))).size === 1,
    );
    // A standby reports a loss after it has replaced its state.
    await platform.pass(COMPARE_MS);
    if (world.halted) return;
    const orders = ordersOn(platform.pods[0]!);
    const changed = [...this.#told].filter(answer => !has(orders, answer));
    const describe = (some: typeof changed) =>
      some
        .map(
          ({ id, pod, atMs, ...seen }) =>
            `order ${id}: ${JSON.stringify(seen)} on node ${pod.id} at ${atMs} ms, now ${JSON.stringify(orders[id])}`,
        )
        .join('\n');
    const isReported = platform.pods.every(pod => alarmsOn(pod).includes('ANSWERS_DIFFERED'));
    judge.check(
      'effects',
      0,
      changed.length === 0 || (isReported && !mustBeQuiet),
      () => `orders have changed${isReported ? '' : ' in silence'}:\n${describe(changed)}`,
    );
    judge.check(
      'verdict',
      0,
      !(isReported && mustBeQuiet) || [...this.#toldLate].some(answer => !has(orders, answer)),
      () => 'a deploy that has lost nothing is accused',
    );
    this.#toldLate.clear();
    const aside = await Promise.all(
      (this.#store?.aside?.splice(0) ?? []).map(file => ordersIn(file, before)),
    );
    const gone = changed.filter(answer => !aside.some(state => has(state, answer)));
    judge.check(
      'effects',
      0,
      gone.length === 0 || this.#store === null,
      () => `the store has no copy of:\n${describe(gone)}`,
    );
    for (const answer of changed) this.#told.delete(answer);
    if (isReported) this.#accept(this.#chance.pick(platform.pods));
    await platform.until(
      'the end of all alarms',
      () => platform.pods.flatMap(alarmsOn).length === 0,
    );
  }

  #accept({ id, node, process }: Pod): void {
    const { judge } = this.#platform.parts;
    judge.mark('careless.accepted');
    const failed = (error: unknown) =>
      judge.fail('heals', id, `repair() fails: ${messageOf(error)}`);
    process.enter(() => void node!.repair({ keep: id }).catch(failed));
  }

  async #keepOrdering(pod: Pod, node: KontikiNode<Writes>, clock: Clock): Promise<void> {
    const release = this.#releases.get(pod);
    const chance = Prng.stream(this.#options.seed, 'orders', pod.id);
    await node.ready.catch(() => {});
    // A load balancer keeps sending calls to an instance that is stopping.
    while (release) {
      await pause(clock, chance.below(2 * WRITE_EVERY_MS));
      if (!this.#takesCalls(pod)) continue;
      const kind = chance.pick(this.#onlyReads(pod) ? READS : CALLS);
      if (kind === 'order') void this.#order(pod, node, chance.pick(release.types)).catch(() => {});
      else void this.#readLatest(pod, node, kind).catch(() => {});
    }
  }

  async #order(pod: Pod, node: KontikiNode<Writes>, type: string): Promise<void> {
    const id = ++this.#counts.operations;
    const { amount } = (await node.propose({ type, id } as never)) as unknown as Answer;
    this.#counts.acknowledged += 1;
    this.#told.add({ id, amount, pod, atMs: pod.process.world.nowMs });
  }

  async #readLatest(
    pod: Pod,
    node: KontikiNode<Writes>,
    kind: 'read' | 'localRead',
  ): Promise<void> {
    await node[kind](machine => {
      const told = this.#stopping.has(pod) ? this.#toldLate : this.#told;
      const { orders } = machine.snapshot() as unknown as ShopState;
      for (const [id, order] of Object.entries(orders).slice(-3))
        told.add({ id: Number(id), ...order, pod, atMs: pod.process.world.nowMs });
    });
  }
}

function has(orders: ShopState['orders'], { id, amount, note }: Answer): boolean {
  return orders[id]?.amount === amount && (note === undefined || orders[id].note === note);
}

function alarmsOn({ node }: Pod): string[] {
  return (node?.health().problems ?? []).map(({ name }) => name).filter(name => ALARMS.test(name));
}
