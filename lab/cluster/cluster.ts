// Servers on one virtual clock and one network, with the faults that a scenario can inject.

import { Prng } from '../../src/verify/sim/time/prng.ts';
import type { World } from '../../src/verify/sim/time/world.ts';
import { AppliedLog } from './applied-log.ts';
import { type Details, type Failure, type FailureKind, ScenarioFailed } from './failure.ts';
import { Network, RELIABLE } from './network.ts';
import type { Implementation, Server, Settings, Surroundings } from './server.ts';

const START_MS_MAX = 5000;

export class Cluster<S extends Server = Server> implements Surroundings {
  readonly settings: Settings;
  readonly world: World;
  readonly network: Network;
  readonly applied: AppliedLog;
  readonly random: Prng;
  readonly servers: S[] = [];
  /** Called after each event and each action of the scenario. */
  observer: (() => void) | null = null;
  readonly #implementation: Implementation<S>;
  #failure: Failure | null = null;

  constructor(settings: Settings, implementation: Implementation<S>) {
    const { seed = 1, network = RELIABLE } = settings;
    this.settings = settings;
    this.#implementation = implementation;
    this.world = implementation.world;
    this.random = Prng.stream(seed, 'scenario');
    this.network = new Network(this.world, Prng.stream(seed, 'network'), network);
    this.applied = new AppliedLog(found => this.report(found), implementation.hasInternalEntries);
  }

  get nowMs(): number {
    return this.world.nowMs;
  }

  get ids(): number[] {
    return [...this.servers.keys()];
  }

  /** The running servers of the network's main group. */
  get connected(): number[] {
    return this.ids.filter(id => this.server(id).isRunning && this.network.isInMainGroup(id));
  }

  server(id: number): S {
    return this.servers[id]!;
  }

  /** Returns all servers but these, in random order. */
  others(...except: number[]): number[] {
    return this.random.shuffle(this.ids.filter(id => !except.includes(id)));
  }

  scaled(count: number): number {
    return count * (this.settings.scale ?? 1);
  }

  /** Returns a deadline, adjusted to the network. */
  allowed(ms: number): number {
    return ms * (this.settings.patience ?? 1);
  }

  /** Creates the servers, and starts these or all. */
  async open(started?: readonly number[]): Promise<this> {
    while (this.servers.length < this.settings.servers) this.#create();
    await this.restart(...(started ?? this.ids));
    return this;
  }

  /** Starts one more server, with an empty disk. */
  async addServer(): Promise<S> {
    const server = this.#create();
    await this.restart(this.servers.length - 1);
    return server;
  }

  /** Cuts each of the servers off from all others. */
  isolate(...ids: number[]): void {
    for (const id of ids) this.network.separate(id);
  }

  reconnect(...ids: number[]): void {
    this.network.rejoin(...ids);
  }

  crash(...ids: number[]): void {
    for (const id of ids) this.server(id).kill();
    this.check();
  }

  /** Crashes the servers if they are up, and starts them from their disks. */
  async restart(...ids: number[]): Promise<void> {
    this.crash(...ids);
    this.observer?.();
    for (const id of ids) this.server(id).start();
    await this.until(START_MS_MAX, () => ids.every(id => this.server(id).isRunning));
  }

  /** Ends all partitions, and starts the servers that are down. */
  async recover(): Promise<void> {
    this.network.heal();
    await this.restart(...this.ids.filter(id => !this.server(id).isUp));
  }

  async sleep(ms: number): Promise<void> {
    await this.within(ms, () => false);
  }

  /** Lets time pass until the condition holds, for at most `ms`. Returns whether it holds. */
  async within(ms: number, condition: () => boolean): Promise<boolean> {
    const isDone = (): boolean => {
      this.observer?.();
      return condition();
    };
    await this.world.settle();
    if (!isDone()) await this.world.runUntil(this.world.now + Math.round(ms * 1000), isDone);
    this.check();
    return condition();
  }

  /** As within(), but fails if the condition does not hold in time. */
  async until(ms: number, condition: () => boolean): Promise<void> {
    if (!(await this.within(ms, condition))) this.fail('timedOut', { ms });
  }

  report(failure: Failure): void {
    this.#failure ??= failure;
    this.world.halted = true;
  }

  /** Fails the scenario, unless a rule was broken before. */
  fail(kind: FailureKind, details: Details = {}, server?: number): never {
    this.failWith(this.explain({ kind, details, ...(server === undefined ? {} : { server }) }));
  }

  /** Returns the text by which the playground shows a command. */
  labelOf(command: string): string {
    return command;
  }

  /** Throws the first failure that was reported. */
  check(): void {
    const failure = this.#failure ?? this.#implementation.check();
    if (failure !== null) throw new ScenarioFailed(failure, this.nowMs);
  }

  /** Ends a scenario. */
  finish(): void {
    this.check();
    for (const server of this.servers) server.kill();
  }

  protected explain(failure: Failure): Failure {
    return this.#implementation.explain(failure);
  }

  protected failWith(failure: Failure): never {
    this.check();
    throw new ScenarioFailed(failure, this.nowMs);
  }

  #create(): S {
    const server = this.#implementation.createServer(this.servers.length, this);
    this.servers.push(server);
    return server;
  }
}
