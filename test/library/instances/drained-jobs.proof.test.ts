// Rolling updates of real processes while jobs run. With `drainMs`, each unit of work is done exactly once.

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';

const UPDATES = 20;
const UNITS = 16;
const JOBS = ['ignores', 'returns', 'throws'];
const EVERY_MS = 10_000;

interface Entry {
  readonly pid: number;
  readonly job?: string;
  readonly due: number;
  readonly unit: number;
  readonly isStopping?: true;
  readonly text?: string;
}

class Deployment {
  readonly folder = temporaryDirectory();
  readonly #running = new Set<ChildProcess>();

  constructor() {
    writeFileSync(`${this.folder}/journal`, '');
  }

  get journal(): Entry[] {
    const lines = readFileSync(`${this.folder}/journal`, 'utf8').split('\n').slice(0, -1);
    return lines.map(line => JSON.parse(line));
  }

  async start(settings: object = {}): Promise<ChildProcess> {
    const argument = JSON.stringify({ ...settings, folder: this.folder, units: UNITS });
    const child = fork(new URL('drained-jobs.mjs', import.meta.url), [argument], { execArgv: [] });
    this.#running.add(child);
    child.once('exit', () => this.#running.delete(child));
    const [first] = await Promise.race([once(child, 'message'), once(child, 'exit')]);
    expect(first).toBe('ready');
    return child;
  }

  async stop(child: ChildProcess): Promise<void> {
    child.kill('SIGTERM');
    expect(await once(child, 'exit')).toEqual([0, null]);
  }

  /** Stops each job's process during a run. A rolling update alone can keep step with the assignments, and miss a job. */
  async stopEachRunner(pods: ChildProcess[], settingsOf: (i: number) => object): Promise<void> {
    for (const name of JOBS) {
      const { pid } = await until(
        `a run of ${name} has just begun`,
        () => {
          const last = this.journal.findLast(({ job }) => job === name);
          return last !== undefined && last.unit < UNITS / 2 ? last : undefined;
        },
        60_000,
      );
      const i = pods.findIndex(pod => pod.pid === pid);
      await this.stop(pods[i]!);
      pods[i] = await this.start(settingsOf(i));
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(
      [...this.#running].map(child => child.kill('SIGKILL') && once(child, 'exit')),
    );
    removeDirectory(this.folder);
  }
}

function expectExactlyOnce(what: string, journal: readonly Entry[]): void {
  const stopping = new Set<number>();
  const drained = new Set<string>();
  for (const { pid, isStopping, job, due } of journal) {
    if (isStopping) stopping.add(pid);
    if (job !== undefined && stopping.has(pid)) drained.add(`${job}@${due}`);
  }
  const warnings = journal.flatMap(({ text }) => (text?.includes('the run ') ? text : []));
  const units = journal.filter(({ job }) => job !== undefined);
  console.log(
    `${what}: ${stopping.size} stops, ${drained.size} drained runs, ${units.length} units`,
  );
  expect(warnings).toEqual([]);
  for (const name of JOBS) {
    const done = units.filter(({ job }) => job === name).map(({ due, unit }) => [due, unit]);
    const first = done[0]![0]!;
    expect(done).toEqual(done.map((_, i) => [first + Math.floor(i / UNITS) * EVERY_MS, i % UNITS]));
    expect([...drained].filter(run => run.startsWith(name)).length).toBeGreaterThan(0);
  }
}

test.concurrent('instances: a new process starts, then an old one stops', async () => {
  await using deployment = new Deployment();
  const pods = await Promise.all([1, 2, 3, 4].map(() => deployment.start()));
  await deployment.stopEachRunner(pods, () => ({}));
  for (let step = 0; step < UPDATES * pods.length; step++) {
    pods.push(await deployment.start());
    await deployment.stop(pods.shift()!);
  }
  expectExactlyOnce('instances', deployment.journal);
}, 3_600_000);

test.concurrent('nodes with disks and threads: each stops, then starts again', async () => {
  await using deployment = new Deployment();
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  const pods = await Promise.all([1, 2, 3].map(id => deployment.start({ id, peers })));
  await deployment.stopEachRunner(pods, i => ({ id: i + 1, peers }));
  for (let step = 0; step < UPDATES * pods.length; step++) {
    await deployment.stop(pods.shift()!);
    pods.push(await deployment.start({ id: (step % 3) + 1, peers }));
  }
  expectExactlyOnce('named nodes', deployment.journal);
}, 3_600_000);
