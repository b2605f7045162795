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
  readonly #answers: Answer[] = [];

  constructor(lab: Lab, origin: string) {
    this.#lab = lab;
    this.#origin = origin;
  }

  /** Sends requests for as long as `work` takes. */
  async during(work: () => Promise<void>): Promise<void> {
    const urls = ['/', ENTRY_PATH].map(path => this.#origin + path);
    const script = join(import.meta.dirname, 'requests.mjs');
    const client = this.#lab.spawn([process.execPath, script, ...urls]);
    const closed = once(client, 'close');
    createInterface(client.stdout!).on('line', line => this.#answers.push(JSON.parse(line)));
    try {
      await work();
    } finally {
      client.stdin!.end();
    }
    assert.deepEqual(await closed, [0, null], 'the client ran until the end');
  }

  /** A read of the map may fail while there is no leader. The other route must never fail. */
  judge() {
    const failed = this.#answers.filter(({ status }) => status !== 200);
    const isExcused = ({ path, status }: Answer) => path === ENTRY_PATH && status === 500;
    const text = ({ path, time, status }: Answer) =>
      `${new Date(time).toISOString()} ${path} ${status}`;
    assert.deepEqual(failed.filter(answer => !isExcused(answer)).map(text), []);
    return { requests: this.#answers.length, failedMapReads: failed.map(text) };
  }
}
