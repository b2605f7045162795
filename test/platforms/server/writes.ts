// Judges the output of writer.mjs: step by step for failures, and against the store for lost writes.

import assert from 'node:assert/strict';
import { eventually, step } from '../deployment/steps.ts';

interface Write {
  readonly n: number;
  readonly at: number;
  readonly ms: number;
  readonly revision?: number;
  readonly error?: string;
}

export interface StepOptions {
  /** No majority runs for a part of the step, so writes may fail. */
  readonly losesMajority?: boolean;
}

export class Writes {
  readonly #output: () => Promise<string>;
  readonly #stored: () => Promise<string>;
  /** Ranges of revisions, without their ends, that a restore has undone on purpose. */
  readonly #undone: [number, number][] = [];
  /** Each write belongs to the step during which it began, or to the next one. */
  #judged = 0;

  /** `stored` resolves to the values of all keys below w/, one a line. */
  constructor(output: () => Promise<string>, stored: () => Promise<string>) {
    this.#output = output;
    this.#stored = stored;
  }

  /** Runs a step, and then checks every write so far. */
  async during(name: string, work: () => Promise<unknown>, options: StepOptions = {}) {
    await step(name, work);
    const all = await this.#settled();
    const own = all.slice(this.#judged);
    this.#judged = all.length;
    const failed = own.filter(write => write.error !== undefined);
    const longest = Math.max(...own.map(write => write.ms));
    console.log(
      `         ${own.length} writes, ${failed.length} failed, the longest ${longest} ms`,
    );
    if (!options.losesMajority) assert.deepEqual(failed.slice(0, 5), [], `failed during: ${name}`);
    await this.#noneIsLost(all);
  }

  undo(backupRevision: number, restoredRevision: number): void {
    this.#undone.push([backupRevision, restoredRevision]);
  }

  /** Resolves once a write that begins after this call is acknowledged, and all earlier ones have ended. */
  #settled(): Promise<Write[]> {
    const since = Date.now();
    return eventually('the client writes', async () => {
      const lines = (await this.#output()).match(/^\{.*\}$/gm) ?? [];
      const writes = lines.map((line): Write => JSON.parse(line)).sort((a, b) => a.n - b.n);
      const last = writes.findIndex(write => write.at > since && write.error === undefined);
      return last >= 0 && writes[last]!.n === last ? writes.slice(0, last + 1) : null;
    });
  }

  async #noneIsLost(writes: readonly Write[]): Promise<void> {
    const stored = new Set((await this.#stored()).split('\n'));
    const isUndone = (revision: number) =>
      this.#undone.some(([after, before]) => revision > after && revision < before);
    const lost = writes.filter(
      ({ n, revision }) => revision !== undefined && !isUndone(revision) && !stored.has(`${n}`),
    );
    assert.deepEqual(lost.slice(0, 5), [], `${lost.length} acknowledged writes are lost`);
  }

  get count(): number {
    return this.#judged;
  }
}
