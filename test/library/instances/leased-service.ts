// Instances in virtual time that share a store, each through a connection that can fail by itself.

import { type CheckpointSettings, memoryTransport } from '../../../src/library/entry/index.ts';
import type { InstanceOptions } from '../../../src/library/instances/base/options.ts';
import { MemoryJournal } from '../../../src/verify/sim/instances/memory-journal.ts';
import { type Connection, Store } from './memory-store.ts';
import { type Node, Service, type Sum } from './virtual-service.ts';

export type Replica = Node & { store: Connection; address: string; list: string[] };
type Options = Partial<InstanceOptions<Sum>>;

export class LeasedService extends Service {
  readonly store = new Store();
  readonly errors: string[] = [];
  readonly #settings: Partial<CheckpointSettings>;

  constructor(settings: Partial<CheckpointSettings> = {}) {
    super();
    this.#settings = settings;
  }

  /** Opens instances that list each other and `list`, but no other group. */
  async group(count: number, more: Options = {}, list: string[] = []) {
    const open = async () => {
      const store = this.store.connect();
      const address = this.nextAddress;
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

/** The address of an instance that has ended refuses connections and stays listed. */
export class JournaledService extends LeasedService {
  readonly warnings: string[] = [];
  /** The addresses whose machines have failed, and so refuse nothing. */
  readonly silent = new Set<string>();
  /** A firewall refuses the probes of these addresses. */
  readonly rejecting = new Set<string>();
  readonly journal = new MemoryJournal();

  constructor(settings: Partial<CheckpointSettings> = {}) {
    super(settings);
    this.store.journal = this.journal;
  }

  override group(count: number, more: Options = {}, list: string[] = []) {
    const kind = memoryTransport(this.network);
    const create: typeof kind.create = request => {
      const transport = kind.create(request);
      const ask = transport.ask.bind(transport);
      transport.ask = (to, answered) =>
        ask(to, answer => {
          if (this.rejecting.has(to)) return answered({ problem: 'refused', isRefused: true });
          const isRefused = !this.listed.has(to) && !this.silent.has(to);
          answered(answer.problem === null ? answer : { ...answer, isRefused });
        });
      return transport;
    };
    const logger = {
      error: (text: string) => void this.errors.push(text),
      warn: (text: string) => void this.warnings.push(text),
    };
    return super.group(count, { transport: { create }, logger, ...more }, list);
  }

  /** A client on a machine of its own, which has only the store. */
  storeClient(more: Options = {}): Promise<Node> {
    const register = { places: () => [], enter: async () => {}, leave: async () => {} };
    const instances = Object.assign(() => [], { register });
    return this.done(
      this.client({ instances, checkpoint: { store: this.store.connect() }, ...more }),
    );
  }

  /** Ends an instance as a failure of its machine does. */
  async silence(node: Replica): Promise<void> {
    this.silent.add(node.address);
    await this.done(node.kill());
  }
}
