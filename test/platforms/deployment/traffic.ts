// Steady HTTP requests to a service in the lab.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Lab } from '../lab/lab.ts';
import { ENTRY_PATH } from './entry.ts';

interface Answer {
  readonly path: string;
  readonly time: number;
  /** The HTTP status, or the code of the connection's error. */
  readonly status: number | string;
}

export class Traffic {
  readonly #lab: Lab;
  readonly #origin: string;
  readonly #failures: Answer[] = [];
  readonly #counts = { requests: 0, readsWithoutLeader: 0 };

  constructor(lab: Lab, origin: string) {
    this.#lab = lab;
    this.#origin = origin;
  }

  /**
   * Requests a static page and the map entry for as long as `work` takes.
   * @param mayLackLeader Some replicas can't reach a leader meanwhile, so they may answer a read of the map with 500.
   */
  async during(work: () => Promise<void>, { mayLackLeader = false } = {}): Promise<void> {
    const urls = ['/', ENTRY_PATH].map(path => this.#origin + path);
    const script = join(import.meta.dirname, 'requests.mjs');
    const client = this.#lab.spawn([process.execPath, script, ...urls]);
    const closed = once(client, 'close');
    createInterface(client.stdout!).on('line', line =>
      this.#count(JSON.parse(line), mayLackLeader),
    );
    try {
      await work();
    } finally {
      client.stdin!.end();
    }
    assert.deepEqual(await closed, [0, null], 'the client ran until the end');
  }

  /** Throws if a request failed, and returns the figures. */
  judge() {
    assert.deepEqual(this.#failures, []);
    assert.ok(this.#counts.requests > 0);
    return this.#counts;
  }

  #count(answer: Answer, mayLackLeader: boolean): void {
    const { path, status } = answer;
    this.#counts.requests++;
    if (mayLackLeader && path === ENTRY_PATH && status === 500) this.#counts.readsWithoutLeader++;
    else if (status !== 200) this.#failures.push(answer);
  }
}
