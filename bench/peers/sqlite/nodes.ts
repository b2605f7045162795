// Three nodes with SQLite, each in its own process.

import { join } from 'node:path';
import { freePorts } from '../../../test/support/process-ports.ts';
import { until } from '../../../test/support/process-wait.ts';
import { DIRECT, type Route } from '../routes.ts';
import type { Testbed } from '../testbed.ts';
import type { Worker } from '../worker.ts';

const IDS = [1, 2, 3];

export class SqliteNodes {
  readonly workers = new Map<number, Worker>();
  readonly #testbed: Testbed;
  readonly #program: string;
  readonly #options: object;
  readonly #route: Route;
  readonly #listens = new Map<number, string>();
  readonly #peers: Record<number, string> = {};

  constructor(testbed: Testbed, program = 'kontiki', options = {}, route = DIRECT) {
    this.#route = route;
    this.#program = program;
    this.#options = options;
    this.#testbed = testbed;
  }

  /** Resolves to the id of the leader. */
  async startAll(waitMs?: number): Promise<number> {
    const ports = await freePorts(IDS.length);
    for (const [i, id] of IDS.entries()) {
      this.#listens.set(id, `127.0.0.1:${ports[i]}`);
      this.#peers[id] = `127.0.0.1:${await this.#route(ports[i]!)}`;
    }
    await Promise.all(IDS.map(async id => (await this.start(id)).call('ready')));
    return until(
      'a node leads',
      async () => {
        for (const [id, worker] of this.workers) if (await worker.call('isLeader')) return id;
        return null;
      },
      waitMs,
    );
  }

  async start(id: number): Promise<Worker> {
    const place = { id, peers: this.#peers, listen: this.#listens.get(id) };
    const options = { ...this.#options, ...place, directory: this.directoryOf(id) };
    const worker = await this.#testbed.startWorker(`./sqlite/${this.#program}.mjs`, options);
    this.workers.set(id, worker);
    return worker;
  }

  directoryOf(id: number): string {
    return join(this.#testbed.directory, `node-${id}`);
  }
}
