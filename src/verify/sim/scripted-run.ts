// The frame of a run that is written as an operator's steps: virtual time, a network without losses, and the result.

import { AddressedNetwork } from './environment/addressed-network.ts';
import { SimNetwork } from './environment/sim-network.ts';
import { Judge } from './oracles/judge.ts';
import { Prng } from './time/prng.ts';
import { World } from './time/world.ts';
import type { FaultRecord, Plan, SimResult, SimulateOptions } from './types.ts';

export const RECOVERY_MS = 60_000;
const POLL_US = 200_000;
const LINKS = {
  lossRate: 0,
  corruptRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
  bytesPerMs: 0,
  delayUs: 1000,
  queueMessagesMax: 4096,
  encode: false,
  holdsOverRestart: false,
  takesChanges: true,
};

interface CountedHost {
  readonly starts: number;
  readonly node: { metrics(): { readonly commitIndex: number } } | null;
}

export abstract class ScriptedRun {
  protected readonly options: SimulateOptions;
  protected readonly world = new World();
  protected readonly judge: Judge;
  protected readonly chance: Prng;
  protected readonly network: SimNetwork;
  protected readonly addressed: AddressedNetwork;
  protected readonly counts = { operations: 0, acknowledged: 0 };
  readonly #plan: Plan;
  readonly #faults: FaultRecord[] = [];

  constructor(options: SimulateOptions, plan: Plan) {
    const { seed, properties = null } = options;
    this.options = options;
    this.#plan = plan;
    this.judge = new Judge(this.world, properties);
    this.chance = Prng.stream(seed, 'episodes');
    this.network = new SimNetwork(this.world, Prng.stream(seed, 'network'), LINKS, {
      sent() {},
      happened() {},
      corruptionUnnoticed() {},
    });
    this.addressed = new AddressedNetwork(this.world, this.network);
  }

  /** The state of the nodes, for the report of a violation. */
  protected abstract describe(): string;

  /** The numbers of the episodes to play, until a violation. A shrunk run leaves some out. */
  protected *episodes(count: number): Iterable<number> {
    for (let number = 1; number <= count && this.judge.violation === null; number++)
      if (this.options.only?.faults?.includes(number) !== false) yield number;
  }

  protected record(number: number, kind: FaultRecord['class'], what: string): void {
    this.#faults.push({ number, timeMs: this.world.nowMs, class: kind, what });
  }

  protected async expect(property: string, what: string, holds: () => boolean): Promise<void> {
    await this.wait(RECOVERY_MS, holds);
    this.judge.check(property, 0, holds(), () => `expected that ${what}:\n${this.describe()}`);
  }

  protected async wait(ms: number, isDone?: () => boolean): Promise<void> {
    const { world } = this;
    const until = world.now + 1000 * ms;
    while (world.now < until && !world.halted && !isDone?.())
      await world.runUntil(isDone ? Math.min(until, world.now + POLL_US) : until);
  }

  protected result(hosts: readonly CountedHost[]): SimResult {
    const { world, counts } = this;
    const { violation, checks, faults, marks } = this.judge;
    const stats = {
      ...counts,
      checks,
      faults,
      marks,
      simulatedMs: world.nowMs,
      events: world.events,
      messages: this.network.delivered,
      restarts: hosts.reduce((sum, { starts }) => sum + Math.max(0, starts - 1), 0),
      committed: Math.max(...hosts.map(({ node }) => node?.metrics().commitIndex ?? 0)),
      unknown: counts.operations - counts.acknowledged,
      // Such a run observes no Raft core.
      steps: 0,
      elections: 0,
      failed: 0,
      snapshotsTaken: 0,
      snapshotsInstalled: 0,
      membershipChanges: 0,
    };
    return {
      seed: this.options.seed,
      stack: 'node',
      plan: this.#plan,
      hash: world.hash,
      ok: violation === null,
      violation,
      stats,
      faults: this.#faults,
      operations: [],
      trace: [],
    };
  }
}
