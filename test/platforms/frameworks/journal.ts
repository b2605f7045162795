// The job that the proof gives each application, and the file in which its runs are recorded.

import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';

export const PERIOD_SECONDS = 2;

export interface Entry {
  readonly event: 'start' | 'held' | 'end';
  readonly key: string;
  readonly release: number;
  readonly port: number;
}

export class Journal {
  readonly #file: string;

  constructor(file: string) {
    this.#file = file;
    this.clear();
  }

  /** The source of the application's module `invoices`, valid as JavaScript and TypeScript. */
  source(release: number): string {
    return `
      const { appendFileSync, existsSync } = process.getBuiltinModule('node:fs');
      const file = ${JSON.stringify(this.#file)};
      const work = () => new Promise(resolve => setTimeout(resolve, 200));
      export async function sendInvoices(key = '') {
        const run = { key, release: ${release}, port: Number(process.env.PORT) };
        const record = (event = '') => appendFileSync(file, JSON.stringify({ event, ...run }) + '\\n');
        const isHeld = () => existsSync(file + '.hold');
        record('start');
        await work();
        if (isHeld()) {
          record('held');
          while (isHeld()) await work();
        }
        record('end');
      }`;
  }

  /** No run ends until letGo(). */
  hold(): void {
    writeFileSync(`${this.#file}.hold`, '');
  }

  letGo(): void {
    rmSync(`${this.#file}.hold`, { force: true });
  }

  clear(): void {
    this.letGo();
    writeFileSync(this.#file, '');
  }

  entries(event?: Entry['event']): Entry[] {
    const lines = readFileSync(this.#file, 'utf8').split('\n').slice(0, -1);
    const all = lines.map((line): Entry => JSON.parse(line));
    return all.filter(entry => event === undefined || entry.event === event);
  }

  /** Returns the number of runs. */
  checkNoRepeats(): number {
    const keys = this.entries('start').map(({ key }) => key);
    assert.deepEqual(keys, [...new Set(keys)], 'a due time ran twice');
    return keys.length;
  }

  checkAllEnded(): void {
    const started = this.entries('start');
    const ended = this.entries('end');
    assert.deepEqual(ended.map(dueMs), started.map(dueMs), 'a run was interrupted');
  }

  checkNoGaps(): void {
    const times = this.entries('start').map(dueMs);
    const expected = times.map((_, i) => times[0]! + i * PERIOD_SECONDS * 1000);
    assert.deepEqual(times, expected, 'a due time did not run');
  }
}

export function dueMs({ key }: Entry): number {
  const time = Date.parse(key.slice(key.indexOf('@') + 1));
  assert(Number.isFinite(time), `${key} has no due time`);
  return time;
}
