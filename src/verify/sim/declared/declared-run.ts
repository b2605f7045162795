// A run of nodes whose members follow a declared list. The operator resizes the cluster, replaces machines and rolls
// back, by the manual. In between, retired machines boot with their old lists. The checks:
// - after a rollout, the voters are the declared members;
// - a retired machine changes no voter, and writes go on when it is switched off again;
// - every acknowledged write stays.

import type { NodeId } from '../../../core/engine/raft/types.ts';
import { ScriptedRun } from '../scripted-run.ts';
import { Prng } from '../time/prng.ts';
import type { Plan, SimResult, SimulateOptions } from '../types.ts';
import { DeclaredHost } from './declared-host.ts';

type List = readonly NodeId[];

const IDS: List = [1, 2, 3, 4, 5, 6];
const EPISODES = 3;
const WRITE_EVERY_US = 1_000_000;

export class DeclaredRun extends ScriptedRun {
  readonly #hosts: readonly DeclaredHost[];
  readonly #acknowledged: string[] = [];
  #list: List;

  constructor(options: SimulateOptions, plan: Plan) {
    super(options, plan);
    const { world, judge, addressed: network } = this;
    this.#hosts = IDS.map(
      id =>
        new DeclaredHost(id, {
          world,
          judge,
          network,
          chance: Prng.stream(options.seed, 'host', id),
        }),
    );
    this.#list = IDS.slice(0, this.chance.pick([1, 3, 3, 4, 5]));
  }

  async run(): Promise<SimResult> {
    for (const host of this.#at(this.#list)) host.restart(this.#list);
    this.#keepWriting(Prng.stream(this.options.seed, 'writes'));
    await this.#expectSettled();
    for (const number of this.episodes(EPISODES)) {
      await this.#resize(number);
      await this.#bootRetired(number);
    }
    await this.#checkWrites();
    return this.result(this.#hosts);
  }

  protected describe(): string {
    const lines = this.#hosts.map(({ id, node, list, voters }) =>
      node === null
        ? `node ${id} is down`
        : `node ${id} declares ${list}, has the voters ${voters}: ${node.health().problem ?? 'serves'}`,
    );
    return lines.join('\n');
  }

  async #resize(number: number): Promise<void> {
    const { chance } = this;
    const before = this.#list;
    const unused = chance.shuffle(IDS.filter(id => !before.includes(id)));
    const size = chance.pick([1, 1, 2, 3, 3, 5]);
    // With the same size, one machine is replaced.
    const kept = before.slice(0, size === before.length ? Math.max(1, size - 1) : size);
    const next = [...kept, ...unused].slice(0, size).sort();
    const rollsBack = size !== before.length && chance.chance(0.3);
    this.record(number, 'resize', `from ${before} to ${next}${rollsBack ? ', and back' : ''}`);
    await this.#rollOut(next, rollsBack ? chance.below(kept.length + 1) : kept.length);
    if (rollsBack) {
      if (before.length > size) await this.#keep(before);
      await this.#rollOut(before, before.length);
    }
    await this.#expectSettled();
  }

  /** As in a StatefulSet, new machines must be ready before the first of the old ones restarts. */
  async #rollOut(list: List, restartsMax: number): Promise<void> {
    const added = this.#at(list.filter(id => !this.#list.includes(id)));
    const removed = this.#at(this.#list.filter(id => !list.includes(id)));
    for (const host of added) host.restart(list);
    await this.expect('resized', 'the new nodes are ready', () =>
      added.every(host => host.isReady),
    );
    if (removed.length > 0) await this.#keep(list);
    await this.wait(this.chance.below(5000));
    for (const host of removed) host.powerOff();
    this.#list = list;
    const outdated = this.#at(list)
      .filter(host => host.list !== list)
      .reverse();
    for (const host of outdated.slice(0, restartsMax)) {
      host.restart(list);
      await this.expect('resized', `node ${host.id} is ready`, () => host.isReady);
    }
  }

  /** Repeats `kontiki member scale-down` until it succeeds. */
  async #keep(list: List): Promise<void> {
    const [host] = this.#at(this.#list.filter(id => list.includes(id)));
    let isRunning = false;
    let isDone = false;
    await this.expect('resized', `scale-down keeps ${list}`, () => {
      if (isRunning || isDone) return isDone;
      host!.use(async node => {
        isRunning = true;
        await node.inspector.scaleDown(list.map(String)).finally(() => (isRunning = false));
        isDone = true;
      });
      return false;
    });
  }

  async #bootRetired(number: number): Promise<void> {
    const { chance } = this;
    const retired = this.#hosts.filter(
      ({ id, starts }) => starts > 0 && !this.#list.includes(id) && chance.chance(0.7),
    );
    if (retired.length === 0) return;
    this.record(number, 'staleList', `the retired nodes ${retired.map(({ id }) => id)} boot`);
    for (const host of retired) {
      if (chance.chance(0.5)) host.wipe();
      host.restart();
    }
    const members = this.#at(this.#list);
    const hasChanged = () => members.some(host => host.isReady && !this.#hasDeclaredVoters(host));
    await this.wait(chance.below(5000), hasChanged);
    const victim = chance.pick([...members, ...retired]);
    victim.powerOff();
    await this.wait(chance.below(5000), hasChanged);
    victim.restart();
    await this.wait(chance.pick([1000, 5000, 35_000]), hasChanged);
    this.judge.check(
      'declared',
      0,
      !hasChanged(),
      () => `a retired node has changed the voters:\n${this.describe()}`,
    );
    for (const host of retired) host.powerOff();
    await this.#expectSettled();
  }

  #hasDeclaredVoters({ voters }: DeclaredHost): boolean {
    return voters.join() === this.#list.join();
  }

  async #expectSettled(): Promise<void> {
    const isSettled = (host: DeclaredHost) =>
      host.isReady &&
      this.#hasDeclaredVoters(host) &&
      host.node!.members.list().length === this.#list.length;
    await this.expect('resized', `the members are ${this.#list}`, () =>
      this.#at(this.#list).every(isSettled),
    );
    const { acknowledged } = this.counts;
    await this.expect('outage', 'writes succeed', () => this.counts.acknowledged > acknowledged);
  }

  #keepWriting(chance: Prng): void {
    this.world.after(chance.below(2 * WRITE_EVERY_US), 'client', null, () => {
      this.#keepWriting(chance);
      chance.pick(this.#hosts).use(async node => {
        const key = String(++this.counts.operations);
        await node.map('writes').set(key, true);
        this.counts.acknowledged = this.#acknowledged.push(key);
      });
    });
  }

  async #checkWrites(): Promise<void> {
    const missing = new Set(this.#acknowledged);
    const [host] = this.#at(this.#list);
    for (const key of missing)
      host!.use(async node => (await node.map('writes').get(key)) && missing.delete(key));
    await this.expect('A-22', 'every acknowledged write is read', () => missing.size === 0);
  }

  #at(list: List): DeclaredHost[] {
    return this.#hosts.filter(({ id }) => list.includes(id));
  }
}
