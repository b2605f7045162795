// A server that is killed while it converts the database of the first release begins again, and loses nothing.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { BundledService } from '../../support/bundled-service.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { compareMember, expectedOf, Sample } from '../../support/stored/samples.ts';

const RELEASE = '18599c6';
const KILLS = 20;

let program: BundledService;
beforeAll(async () => {
  program = await BundledService.build("import './stored/stopping-server.ts';");
});
afterAll(() => program.remove());

/** Starts one member, waits for what it writes at `step`, or else at the end, and kills it. */
async function killAt(directory: string, number: number, step: number | 'none'): Promise<string> {
  const command = [process.execPath, program.file, 'serve'];
  const environment = { STOP_AT: `${step}` };
  await using cluster = await ProcessCluster.create({ directory, command, environment });
  cluster.spawn(number);
  const member = cluster.member(number);
  await member.waitForOutput(step === 'none' ? 'converted in ' : `stops at step ${step}\n`);
  await member.kill();
  return member.output();
}

async function stepsOfConversion(): Promise<number> {
  using sample = new Sample(RELEASE, 'server-killed');
  const output = await killAt(sample.directory, 0, 'none');
  return Number(/converted in (\d+) steps/.exec(output)![1]);
}

/** In ascending order, one in each twentieth. */
function randomPoints(steps: number): number[] {
  return Array.from({ length: KILLS }, (_, i) => {
    return Math.floor(((i + Math.random()) * steps) / KILLS);
  });
}

test('a conversion that is killed at twenty points loses no key, revision or session', async () => {
  const steps = await stepsOfConversion();
  expect(steps).toBeGreaterThan(KILLS);
  using sample = new Sample(RELEASE, 'server-killed');
  for (const [i, point] of randomPoints(steps).entries()) {
    const number = i % 3;
    const database = join(sample.directory, `n${number + 1}.etcd`, 'member', 'db');
    const oldFile = join(database, 'state-1', 'data.mdb');
    const before = readFileSync(oldFile);
    await killAt(sample.directory, number, point);
    const isComplete = existsSync(join(database, 'state-2'));
    if (!isComplete) expect(readFileSync(oldFile).equals(before), `step ${point}`).toBe(true);
  }
  await using cluster = await ProcessCluster.start(sample);
  await cluster.explain(async () => {
    const { server } = expectedOf(RELEASE);
    for (const member of [0, 1, 2]) await compareMember(cluster, member, server);
  });
}, 180_000);
