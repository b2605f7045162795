// A service of joinCluster({ dataDir }) in this process: nodes on loopback with real files, each with a console.

import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import type { KontikiNode } from '../../../src/library/entry/index.ts';
import { openPlanned } from '../../../src/library/entry/join/open-planned.ts';
import type { AnyJoinOptions } from '../../../src/library/entry/join/options.ts';
import { planJoin } from '../../../src/library/entry/join/plan.ts';
import { type ConsoleOptions, createConsole } from '../../../src/library/frameworks/console.ts';
import type { AnyStateMachine } from '../../../src/library/node/interfaces/state-machine.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import { listen } from './service.ts';

/** The header `x-role` chooses the caller's permission. */
const PERMISSIONS: ConsoleOptions = {
  authorize: () => true,
  actions: ({ headers }) => headers['x-role'] === 'actions',
  admin: ({ headers }) => headers['x-role'] === 'admin',
};

export class DiskService<M extends AnyStateMachine> implements AsyncDisposable {
  readonly folder = temporaryDirectory();
  readonly nodes: KontikiNode<M>[] = [];
  readonly urls: string[] = [];
  /** The warnings and errors of all nodes. */
  readonly log: string[] = [];
  /** They are also the names of the members. */
  addresses: string[] = [];
  more: Partial<AnyJoinOptions> = {};
  readonly #machine: () => M;
  readonly #servers: Server[] = [];

  constructor(machine: () => M) {
    this.#machine = machine;
  }

  options(i: number, size = 3) {
    const write = (text: string) => void this.log.push(text);
    return {
      name: 'orders',
      machine: this.#machine(),
      dataDir: join(this.folder, `${i}`),
      peers: this.addresses.slice(0, size),
      address: this.addresses[i]!,
      secret: 'the secret of this service',
      logger: { warn: write, error: write },
      ...this.more,
    };
  }

  /** A process has only one node for each name, so this goes through the steps of joinCluster() itself. */
  async open(i: number, size = 3, signal = new AbortController().signal): Promise<void> {
    if (this.addresses.length === 0)
      this.addresses = (await freePorts(3)).map(port => `127.0.0.1:${port}`);
    const options = this.options(i, size);
    const plan = planJoin(options, { variables: {}, isContainer: true, hasPrivateTmp: false });
    const node = await openPlanned(plan, options.logger!, () => {}, signal);
    this.nodes[i] = node as KontikiNode<M>;
    const server = createServer(createConsole(node, PERMISSIONS));
    this.#servers.push(server);
    this.urls[i] = await listen(server);
  }

  /** Starts these nodes with a list of `size` members, and waits until they are ready. */
  async up(indexes: readonly number[], size = 3): Promise<void> {
    for (const i of indexes) await this.open(i, size);
    const isReady = () => indexes.every(i => this.nodes[i]!.health().isReady);
    await until('the nodes are ready', isReady, 60_000);
  }

  async loseVolume(i: number): Promise<void> {
    await this.nodes[i]!.kill();
    removeDirectory(join(this.folder, `${i}`));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const server of this.#servers) server.close().closeAllConnections();
    await Promise.all(this.nodes.map(node => node?.close()));
    removeDirectory(this.folder);
  }
}
