// Instances of a released build or today's, over real links. Each writes without a pause from its start to its end.

import { expect, onTestFinished } from 'vitest';
import type * as present from '../../../src/library/entry/index.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { pause } from '../../support/process-wait.ts';
import type { Release } from './starters.ts';

export const WAIT = { timeout: 90_000 };

type Node = present.KontikiNode<present.NoMachine>;

export interface Deploy {
  readonly release: Release;
  readonly finishUpgrade?: boolean;
  readonly stateOnEveryInstance?: boolean;
  readonly requireLease?: boolean;
  /** The store has only save() and load(). */
  readonly isBare?: boolean;
}

/** `isolated`: each instance lists only itself, so all but the holder of the lease are standbys. */
export type StoreUse = 'none' | 'shared' | 'isolated';

const WRITE_EVERY_MS = 20;

export class WrittenService {
  /** By the position of their addresses. */
  readonly nodes = new Map<number, Node>();
  readonly #acknowledged = new Map<Node, string[]>();
  readonly #addresses: readonly string[];
  readonly #store: StoreUse;
  readonly #directory = temporaryDirectory();
  #writes = 0;

  static async create(size: number, store: StoreUse): Promise<WrittenService> {
    const addresses = (await freePorts(size)).map(port => `127.0.0.1:${port}`);
    return new WrittenService(addresses, store);
  }

  private constructor(addresses: readonly string[], store: StoreUse) {
    this.#addresses = addresses;
    this.#store = store;
    onTestFinished(() => this.killAll().then(() => removeDirectory(this.#directory)));
  }

  /** Does not wait until the instance is ready. */
  async open(i: number, { release, requireLease, isBare, ...options }: Deploy): Promise<Node> {
    const address = this.#addresses[i]!;
    const whole = release.backupDirectory(this.#directory);
    const store = isBare ? ({ save: whole.save, load: whole.load } as typeof whole) : whole;
    const checkpoint = {
      store,
      leaseMs: 4000,
      ...(requireLease !== undefined && { requireLease }),
    };
    const node = await release.createNode({
      ...options,
      ...(this.#store !== 'none' && { checkpoint }),
      ...(this.#store === 'isolated' && { anyReplicaCount: true }),
      instances: this.#store === 'isolated' ? [address] : this.#addresses,
      address,
      voters: 3,
      transport: release.tcpTransport(),
    });
    this.nodes.set(i, node);
    this.#acknowledged.set(node, []);
    void this.#keepWriting(i, node);
    return node;
  }

  /** Resolves once each of these new instances has acknowledged a write. */
  async start(places: readonly number[], deploy: Deploy): Promise<void> {
    await Promise.all(places.map(i => this.open(i, deploy)));
    for (const i of places) await this.writesOn(i);
  }

  /** Replaces the instances one by one. */
  async roll(deploy: Deploy): Promise<void> {
    for (const i of [...this.nodes.keys()]) {
      await this.close(i);
      await this.start([i], deploy);
    }
  }

  async close(i: number): Promise<void> {
    await this.nodes.get(i)!.close();
    this.nodes.delete(i);
  }

  async killAll(): Promise<void> {
    const nodes = [...this.nodes.values()];
    this.nodes.clear();
    await Promise.all(nodes.map(node => node.kill()));
  }

  acknowledgedBy(i: number): number {
    return this.#acknowledged.get(this.nodes.get(i)!)!.length;
  }

  /** Resolves after the instance's next acknowledged write. */
  async writesOn(i: number): Promise<void> {
    const before = this.acknowledgedBy(i);
    await expect.poll(() => this.acknowledgedBy(i), WAIT).toBeGreaterThan(before);
  }

  /** Every running instance has every write that any instance has acknowledged. */
  async expectNoLoss(): Promise<void> {
    const acknowledged = [...this.#acknowledged.values()].flat();
    for (const node of this.nodes.values()) {
      const lost = async (): Promise<string[]> => {
        const stored = new Map(await node.map('m').entries());
        return acknowledged.filter(key => !stored.has(key));
      };
      await expect.poll(lost, WAIT).toEqual([]);
    }
  }

  async #keepWriting(i: number, node: Node): Promise<void> {
    while (this.nodes.get(i) === node) {
      const key = `key ${this.#writes++}`;
      try {
        await node.map('m').set(key, true);
        this.#acknowledged.get(node)!.push(key);
      } catch {
        // A write may fail at a change of the leader. Only those that are acknowledged must stay.
      }
      await pause(WRITE_EVERY_MS);
    }
  }
}
