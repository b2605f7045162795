// The service of examples/README.md as it is printed there, in three processes with nothing else to run: one is killed in
// the middle of its job, another one's event loop stands still for five seconds in the middle of one.

import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BundledService } from '../../support/bundled-service.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import type { RunningProgram } from '../../support/running-program.ts';

const SERVICE = /Save this as `service\.mjs`.*?```js\n(.*?)```/s;
const BLOCK_MS = 5000;
const directory = temporaryDirectory();
const log: string[] = [];
let program: BundledService;

class Service {
  readonly #id: string;
  #running!: RunningProgram;
  /** It works at this job, as far as it has said. */
  job: string | undefined;
  /** What all have done, in the order of the log, since this process runs. */
  done: string[] = [];

  constructor(id: string) {
    this.#id = id;
    this.start();
  }

  start(): void {
    this.#running = program.start([this.#id], directory, text => log.push(text));
    createInterface({ input: this.#running.child.stdout! }).on('line', line => {
      if (line.startsWith('begins ')) this.job = line.slice('begins '.length);
      else this.done.push(line);
    });
  }

  block(): void {
    this.#running.child.send(BLOCK_MS);
  }

  kill(): Promise<void> {
    return this.#running.kill();
  }
}

let services: Service[] = [];

beforeAll(async () => {
  const ports = await freePorts(3);
  const [, text] = SERVICE.exec(readFileSync('examples/README.md', 'utf8'))!;
  const own = text!.replace(/:700(\d)/g, (_, id: string) => `:${ports[Number(id) - 1]}`);
  program = await BundledService.build(own);
  services = ['1', '2', '3'].map(id => new Service(id));
});

afterAll(async () => {
  await Promise.all(services.map(service => service.kill()));
  removeDirectory(directory);
  program.remove();
});

/** Resolves to one of them that has just begun a job. */
function working(among: readonly Service[] = services): Promise<Service> {
  for (const service of services) service.job = undefined;
  return until(`a job begins (${log.join('')})`, () => among.find(({ job }) => job !== undefined));
}

const secondOf = (key: string) => Date.parse(key.split('@')[1]!) / 1000;

test('one holder at a time, and each job once, through a kill and a blocked event loop', async () => {
  const first = await working();
  const killedJob = first.job!;
  await first.kill();
  const others = services.filter(service => service !== first);
  const blocked = await working(others);
  const blockedJob = blocked.job!;
  blocked.block();
  first.start();
  const witness = others.find(service => service !== blocked)!;
  const jobs = () => witness.done.filter(line => line.startsWith('invoices')).map(jobOf);
  const last = secondOf(blockedJob) + BLOCK_MS / 1000 + 2;
  await until(
    'the blocked time is made up for',
    () => jobs().some(({ key }) => secondOf(key) >= last),
    30_000,
  );
  for (const work of ['invoices', 'mail', 'payment']) {
    const lines = witness.done.filter(line => line.startsWith(`${work} `));
    const tokens = lines.map(line => Number(line.split(' ')[1]));
    expect(tokens.length, work).toBeGreaterThan(3);
    expect(tokens, work).toEqual(tokens.toSorted((a, b) => a - b));
  }
  const seconds = jobs().map(({ key }) => secondOf(key));
  expect(seconds, log.join('')).toEqual(seconds.map((_, i) => seconds[0]! + 2 * i));
  const repeated = jobs().filter(({ attempt }) => attempt > 1);
  expect(repeated.map(({ key }) => key)).toEqual(expect.arrayContaining([killedJob, blockedJob]));
}, 60_000);

function jobOf(line: string): { readonly key: string; readonly attempt: number } {
  const [, , key, attempt] = line.split(' ');
  return { key: key!, attempt: Number(attempt) };
}
