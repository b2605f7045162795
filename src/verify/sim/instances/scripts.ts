// The clients of a simulated service, and their faults. Partitions between instances do not affect them, so a client
// can reach a replaced cluster and its successor.

import { isHeld } from '../../../shared/coordination/locks/lock.ts';
import { Prng } from '../time/prng.ts';
import { expectTakeover, finish, holderOf, prepare, startApart } from './lease-episodes.ts';
import type { Platform } from './platform.ts';
import { LONG_TTL_MS } from './pod.ts';
import { Script } from './script.ts';

const COUNT = 3;
/** Above the ids of pods, and within the limit of the simulated network. */
const IDS = { first: 500, last: 1023 };

export class Scripts {
  readonly #platform: Platform;
  readonly #chance: Prng;
  readonly #all: Script[];
  #nextId = IDS.first;
  #isChurning = true;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.#chance = Prng.stream(platform.parts.seed, 'scripts');
    this.#all = Array.from({ length: COUNT }, (_, slot) => this.#start(slot));
    this.#churnLater();
  }

  /** Called after the last episode. Checks the clients, and then aims a fault at them. */
  async audit(): Promise<void> {
    this.#isChurning = false;
    await this.#settle();
    if (this.#chance.chance(0.5)) await this.#deposeLeader();
    else await this.#takeOverAtGrant();
    await this.#platform.settle();
    await this.#platform.audit();
    await this.#settle();
  }

  async #settle(): Promise<void> {
    const platform = this.#platform;
    const { watch, world } = platform.parts;
    const { counter } = watch;
    const isServed = ({ node, watched, process }: Script) =>
      node?.health().isReady === true &&
      node.cluster === platform.pods[0]!.node?.cluster &&
      process.pausedUntil < world.now &&
      watched > counter;
    platform.network.healAll();
    await platform.until('the clients', () => this.#all.every(isServed));
  }

  /** One client reaches only the leader, which is paused and cut off while the others elect the next. */
  async #deposeLeader(): Promise<void> {
    const platform = this.#platform;
    const leader = platform.pods.find(({ node }) => node?.isLeader);
    if (leader === undefined || platform.voters.length < 3) return;
    this.#cut(
      this.#all[0]!,
      platform.pods.filter(pod => pod !== leader),
    );
    platform.cut([leader]);
    leader.pause(this.#chance.between(2000, 3500), false);
    await platform.pass(4500);
  }

  /** The cluster pauses once a client has a long lock, and another client asks the successor for that lock. */
  async #takeOverAtGrant(): Promise<void> {
    const platform = this.#platform;
    if (!(await prepare(platform, this.#chance))) return;
    const [first, second] = this.#all as [Script, Script];
    const standbys = startApart(platform, this.#chance);
    // The instances take no long locks, whose TTL in the lease would cover that of the client.
    platform.parts.watch.readsOften = false;
    expectTakeover(platform);
    const name = `script ${platform.started}`;
    const text = () => 'a successor grants a lock that a client still holds';
    this.#cut(first, standbys);
    first.requestLong(name, lock => {
      for (const pod of holderOf(platform)) pod.pause(LONG_TTL_MS, false);
      first.readLong();
      second.requestLong(name, () =>
        platform.parts.judge.check('holder', second.id, !isHeld(lock), text),
      );
    });
    await platform.pass(LONG_TTL_MS + 2000);
    await finish(platform);
  }

  /** The first client uses the faulty discovery. The others also see the instances that it leaves out. */
  #start(slot: number): Script {
    const platform = this.#platform;
    const instances = () =>
      slot === 0
        ? platform.parts.listing.seenBy('script')
        : platform.pods.map(({ address }) => address);
    return new Script(this.#nextId++, platform.parts, instances);
  }

  #churnLater(): void {
    this.#platform.parts.world.after(this.#chance.below(8_000_000), 'check', null, () => {
      if (this.#isChurning) this.#churn();
      if (this.#nextId <= IDS.last) this.#churnLater();
    });
  }

  #churn(): void {
    const { parts, pods } = this.#platform;
    const { world } = parts;
    const slot = this.#chance.below(COUNT);
    const script = this.#all[slot]!;
    const kind = this.#chance.pick(['kill', 'stop', 'pause', 'cut'] as const);
    if (script.process.pausedUntil > world.now) return;
    if (kind === 'pause')
      return world.pause(script.process, world.now + this.#chance.below(8_000_000));
    if (kind === 'cut')
      return this.#cut(
        script,
        pods.filter(() => this.#chance.chance(0.5)),
      );
    script[kind]();
    this.#all[slot] = this.#start(slot);
  }

  #cut(script: Script, pods: readonly { readonly id: number }[]): void {
    for (const { id } of pods) {
      this.#platform.network.cut(script.id, id);
      this.#platform.network.cut(id, script.id);
    }
  }
}
