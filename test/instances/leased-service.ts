// Instances in virtual time that share a store with a lease, each through a connection that can fail by itself.

import type { InstanceOptions } from '../../src/instances/options.ts';
import type { CheckpointSettings } from '../../src/node/index.ts';
import { type Connection, StoreWithLease } from './memory-store.ts';
import { type Node, Service, type Sum } from './virtual-service.ts';

export type Replica = Node & { store: Connection; address: string; list: string[] };
type Options = Partial<InstanceOptions<Sum>>;

export class LeasedService extends Service {
  readonly store = new StoreWithLease();
  readonly errors: string[] = [];
  readonly #settings: Partial<CheckpointSettings>;

  constructor(settings: Partial<CheckpointSettings> = { requireLease: true }) {
    super();
    this.#settings = settings;
  }

  /** Opens instances that list each other and `list`, but no other group. */
  async group(count: number, more: Options = {}, list: string[] = []) {
    const open = async () => {
      const [store, address] = [this.store.connect(), this.nextAddress];
      list.push(address);
      const node = await this.open({
        instances: () => list,
        name: address,
        anyReplicaCount: true,
        checkpoint: { store, ...this.#settings },
        logger: { error: text => void this.errors.push(text) },
        ...more,
      });
      return Object.assign(node, { store, address, list });
    };
    const nodes = await this.done(Promise.all(Array.from({ length: count }, open)));
    return nodes as [Replica, Replica, Replica, ...Replica[]];
  }

  /** A group that is ready, its leader first. */
  async cluster(count: number, more: Options = {}, list: string[] = []) {
    const nodes = await this.group(count, more, list);
    await this.done(Promise.all(nodes.map(({ ready }) => ready)));
    await this.clock.advance(500);
    return nodes.sort((a, b) => Number(b.isLeader) - Number(a.isLeader));
  }

  sumOn(node: Node): Promise<number> {
    return this.done(node.read(({ value }) => value));
  }

  /** The virtual time that the work takes. */
  async msFor(work: Promise<unknown>): Promise<number> {
    const from = this.clock.now();
    await this.done(work);
    return this.clock.now() - from;
  }
}
