// Steady writes to an application in a lab that books seats, and the check that none that was acknowledged is lost.

import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { eventually } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';

/** As in bookings.mjs, where each seat begins with the letter of its caller. */
const CALLERS = 4;
const PRINT = 'fetch(process.argv[1]).then(r => r.ok ? r.text() : "null").then(console.log)';

export class Bookings implements Disposable {
  /** In the order of their acknowledgements. */
  readonly acknowledged: string[] = [];
  readonly failures: string[] = [];
  readonly #lost = new Set<string>();
  readonly #lab: Lab;
  readonly #origin: string;
  readonly #writer: ChildProcess;

  constructor(lab: Lab, ...origins: [string, ...string[]]) {
    this.#lab = lab;
    this.#origin = origins[0];
    this.#writer = lab.spawn([
      process.execPath,
      join(import.meta.dirname, 'bookings.mjs'),
      ...origins,
    ]);
    createInterface(this.#writer.stdout!).on('line', line =>
      (line.startsWith('failed') ? this.failures : this.acknowledged).push(line),
    );
  }

  get lost(): number {
    return this.#lost.size;
  }

  /**
   * Waits for a further write of each caller, so that no earlier request can still fail. Then finds all seats.
   * @param mayLose The range of `acknowledged` that a restore has dropped.
   */
  async check(mayLose: readonly [from: number, to: number] = [0, 0]): Promise<void> {
    const before = this.acknowledged.length;
    const callers = () => new Set(this.acknowledged.slice(before).map(seat => seat[0]));
    await eventually('writes are acknowledged', () => callers().size === CALLERS);
    const expected = [...this.acknowledged];
    const stored = new Set((await this.rows()).map(({ id }) => id));
    for (const seat of expected.slice(...mayLose)) if (!stored.has(seat)) this.#lost.add(seat);
    const missing = expected.filter(seat => !stored.has(seat) && !this.#lost.has(seat));
    assert.deepEqual(missing, [], 'acknowledged writes are missing');
  }

  rows(): Promise<Record<string, string>[]> {
    return eventually('the seats are read', () => this.get('/seats').then(JSON.parse, () => null));
  }

  /** Resolves to the text `null` unless the status is one of success. */
  get(path: string): Promise<string> {
    return this.#lab.run([process.execPath, '-e', PRINT, this.#origin + path]);
  }

  [Symbol.dispose](): void {
    this.#writer.stdin!.end();
  }
}
