// Instances within one process, in virtual time.

import { onTestFinished, vi } from 'vitest';
import { pause } from '../../../src/core/base/clock.ts';
import { MemoryNetwork, memoryTransport } from '../../../src/library/entry/index.ts';
import type { InstanceOptions } from '../../../src/library/instances/base/options.ts';
import { openClient } from '../../../src/library/instances/open/open-client.ts';
import { openInstance } from '../../../src/library/instances/open/open-instance.ts';
import { UserState } from '../../../src/library/node/machine/user-state.ts';
import type { KontikiNode } from '../../../src/library/node/runtime/node.ts';
import { systemCalendar } from '../../../src/shared/coordination/system-calendar.ts';
import { runOn, seededRandom, VirtualClock } from '../../support/virtual-clock.ts';

export class Sum {
  value = 0;
  apply = (amount: number) => (this.value += amount);
  snapshot = () => this.value;
  restore = (value: number) => void (this.value = value);
}

export type Node = KontikiNode<Sum>;

/** In this test, new instances get an old snapshot and the log behind it, as they do for some states. */
export function sendOldSnapshots(): void {
  const spy = vi.spyOn(UserState.prototype, 'hasSharedObject', 'get').mockReturnValue(true);
  onTestFinished(() => spy.mockRestore());
}

export class Service {
  readonly clock = new VirtualClock(1_800_000_000_000);
  readonly network = new MemoryNetwork({
    schedule: run =>
      this.delayMs === 0 ? this.clock.endOfTurn(run) : this.clock.after(this.delayMs, run),
    encode: true,
    now: () => this.clock.now(),
  });
  readonly listed = new Set<string>();
  /** How long messages travel. */
  delayMs = 0;
  #count = 0;

  get nextAddress(): string {
    return `host${this.#count + 1}:1`;
  }

  async start(
    count: number,
    more: Partial<InstanceOptions<Sum>> = {},
  ): Promise<[Node, Node, ...Node[]]> {
    const nodes = await this.done(
      Promise.all(Array.from({ length: count }, () => this.open(more))),
    );
    await this.done(Promise.all(nodes.map(({ ready }) => ready)));
    await this.clock.advance(500);
    return nodes as [Node, Node];
  }

  async open(more: Partial<InstanceOptions<Sum>>): Promise<Node> {
    const address = `host${++this.#count}:1`;
    this.listed.add(address);
    const options = {
      instances: () => [...this.listed],
      transport: memoryTransport(this.network),
      machine: new Sum(),
      heartbeatMs: 250,
      lostAfterMs: 6000,
    };
    const system = {
      clock: this.clock,
      random: seededRandom(this.#count),
      createCalendar: systemCalendar,
    };
    const node = await openInstance({ ...options, ...more }, [address], system);
    void Promise.allSettled([node.closed]).then(() => this.listed.delete(address));
    onTestFinished(() => this.done(node.kill()));
    return node;
  }

  /** Opens a client, which is not listed. */
  async client(more: Partial<InstanceOptions<Sum>> = {}): Promise<Node> {
    const { clock, network } = this;
    const options = {
      instances: () => [...this.listed],
      transport: memoryTransport(network),
      machine: new Sum(),
    };
    const system = { clock, random: seededRandom(++this.#count), createCalendar: systemCalendar };
    const node = await openClient({ ...options, ...more }, system);
    onTestFinished(() => this.done(node.kill()));
    return node;
  }

  pause(ms: number): Promise<void> {
    return pause(this.clock, ms);
  }

  done<T>(work: Promise<T>): Promise<T> {
    return runOn(this.clock, work, 60_000);
  }
}
