// The simulated platform: starts, stops and lists the instances of a service, and waits for them to settle.

import type { SimNetwork } from '../environment/sim-network.ts';
import { CLEAR_MS, keptProblems, VerdictOracle, type Verdicts } from '../oracles/verdict.ts';
import { Prng } from '../time/prng.ts';
import { Pod, type PodParts } from './pod.ts';

const POLL_MS = 250;
const POLLS_PER_VERDICT = 4;
const SETTLE_MS_MAX = 90_000;
/** Few, so that a new instance often gets the address of a dead one. */
const ADDRESSES = Array.from({ length: 40 }, (_, i) => `10.0.0.${i}:7000`);
const MORE_ADDRESSES = Array.from({ length: 40 }, (_, i) => `10.0.1.${i}:7000`);
const ZONES = ['a', 'b', 'c'];

export class Platform {
  readonly parts: PodParts;
  readonly network: SimNetwork;
  started = 0;
  readonly #chance: Prng;
  readonly #verdictOracle: VerdictOracle;
  #polls = 0;
  #listed: Pod[] = [];
  /** The addresses of listed pods whose container is not running. */
  #idle: string[] = [];

  constructor(parts: PodParts, network: SimNetwork) {
    this.parts = parts;
    this.network = network;
    this.#chance = Prng.stream(parts.seed, 'platform');
    this.#verdictOracle = new VerdictOracle(parts.judge);
  }

  /** The pods that have not been told to stop. */
  get pods(): Pod[] {
    return this.#listed.filter(({ isStopping }) => !isStopping);
  }

  get voters(): Pod[] {
    return this.pods.filter(pod =>
      pod.node?.instances.some(({ id, votes }) => id === pod.id && votes),
    );
  }

  start(count = 1): Pod[] {
    return Array.from({ length: count }, () => this.#startOne());
  }

  /** Whether all pods have exited. */
  get isEmpty(): boolean {
    return this.#listed.length === 0;
  }

  /** Lists a pod whose container does not start, or only after `ms`. */
  listIdle(ms: number | null, address = this.#freeAddress()): void {
    const { world, refusing } = this.parts;
    this.#idle.push(address);
    refusing.add(address);
    this.#list(this.#listed);
    if (ms === null) return;
    world.after(ms * 1000, 'check', null, () => {
      if (!this.#idle.includes(address)) return;
      this.#idle = this.#idle.filter(other => other !== address);
      this.#startOne(address);
    });
  }

  /** Kills the process of a pod that stays listed. */
  crash(pod: Pod, restartMs: number | null): void {
    this.listIdle(restartMs, pod.address);
    pod.kill();
  }

  deleteIdle(): void {
    for (const address of this.#idle.splice(0)) this.parts.refusing.delete(address);
    this.#list(this.#listed);
  }

  cut(some: readonly Pod[]): void {
    for (const { id: a } of some) {
      for (const { id: b } of this.#listed.filter(pod => !some.includes(pod))) {
        this.network.cut(a, b);
        this.network.cut(b, a);
      }
    }
  }

  async pass(ms: number): Promise<void> {
    const { world, watch } = this.parts;
    for (let left = ms; left > 0; left -= POLL_MS) {
      await world.runUntil(world.now + Math.min(left, POLL_MS) * 1000);
      if (++this.#polls % POLLS_PER_VERDICT === 0) this.#observeVerdicts();
      watch.led(
        new Set(this.#listed.flatMap(({ node }) => (node?.isLeader ? [node.cluster] : []))),
      );
    }
  }

  async until(what: string, isSo: () => boolean, msMax = SETTLE_MS_MAX): Promise<void> {
    const { world, judge } = this.parts;
    const end = world.nowMs + msMax;
    while (!world.halted && world.nowMs < end && !isSo()) await this.pass(POLL_MS);
    judge.check(
      'settles',
      0,
      isSo(),
      () => `timed out waiting for ${what}:\n${this.#listed.map(describe).join('\n')}`,
    );
  }

  /** Ends all faults, and waits until all instances are in one cluster with the right voters. */
  async settle(): Promise<void> {
    this.network.healAll();
    this.parts.listing.isWrong = false;
    this.parts.listing.apart.clear();
    this.parts.listing.alone.clear();
    this.parts.rejecting.clear();
    this.parts.checkpoints?.heal();
    await this.until('rest', () => this.#listed.every(pod => this.#isInPlace(pod)));
  }

  /** Compares the state with what was acknowledged. */
  async audit(): Promise<void> {
    const { watch, checkpoints } = this.parts;
    const { node, process } = this.#chance.pick(this.pods);
    const expected = watch.acknowledged;
    let state: number[] | null = null;
    const read = async () => {
      state = await node!.read(({ all }) => [...all]);
    };
    await this.until('a read', () => {
      if (state === null) process.enter(() => void read().catch(() => {}));
      return state !== null;
    });
    if (state !== null) watch.settled(node!.cluster, expected, state);
    if (checkpoints !== null && state !== null)
      await this.until('a checkpoint', () => checkpoints.newest?.cluster === node!.cluster);
  }

  /** Call it after settle(). */
  async checkHealed(): Promise<void> {
    const { world } = this.parts;
    const end = world.nowMs + CLEAR_MS;
    this.deleteIdle();
    while (!world.halted && world.nowMs < end && keptProblems(this.#verdicts()).length > 0)
      await this.pass(1000);
    this.#verdictOracle.checkHealed(this.#verdicts());
  }

  #observeVerdicts(): void {
    const { world, watch } = this.parts;
    const operations = watch.counts.operations - watch.operationsOutside;
    this.#verdictOracle.observe(world.nowMs, { ...watch.counts, operations }, () =>
      this.#verdicts(),
    );
  }

  #verdicts(): Verdicts {
    const running = this.pods.filter(({ node, process }) => node !== null && process.admits());
    return new Map(
      running.map(({ id, node }) => {
        const { verdict: health, problems } = node!.health();
        return [id, { health, problems }];
      }),
    );
  }

  #isInPlace({ node, isReady, isStopping, process }: Pod): boolean {
    if (node === null || !isReady || isStopping || process.pausedUntil > process.world.now)
      return false;
    const { instances } = node;
    const all = this.#listed;
    const voters = instances.filter(({ votes }) => votes);
    const zones = (some: readonly { zone: string }[]) => new Set(some.map(({ zone }) => zone)).size;
    return (
      instances.length === all.length &&
      all.every(pod => instances.some(({ id }) => id === pod.id)) &&
      node.report().raft.config.outgoing.length === 0 &&
      voters.length === (all.length >= 5 ? this.parts.voters : Math.min(all.length, 3)) &&
      zones(voters) === zones(all)
    );
  }

  #freeAddress(): string {
    const used = [...this.#listed.map(pod => pod.address), ...this.#idle];
    const all = used.length < ADDRESSES.length ? ADDRESSES : MORE_ADDRESSES;
    return this.#chance.pick(all.filter(one => !used.includes(one)));
  }

  #startOne(address = this.#freeAddress()): Pod {
    this.parts.refusing.add(address);
    const place = { id: ++this.started, address, zone: this.#chance.pick(ZONES) };
    const pod: Pod = new Pod(place, this.parts, () =>
      this.#list(this.#listed.filter(other => other !== pod)),
    );
    this.#list([...this.#listed, pod]);
    return pod;
  }

  #list(pods: Pod[]): void {
    this.#listed = pods;
    const running = pods.map(({ address }) => address);
    this.parts.listing.publish([...new Set([...running, ...this.#idle])]);
  }
}

function describe({ id, address, node }: Pod): string {
  if (node === null) return `${id} ${address} starts`;
  const { role, config, last } = node.report().raft;
  const members = `${config.voters}/${config.outgoing}/${config.learners}`;
  return `${id} ${address} ${role} of ${node.cluster} at ${last.index}, ${members}: ${node.health().problem ?? 'ready'}`;
}
