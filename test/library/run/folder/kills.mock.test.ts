// The rules for copies: a launcher is killed at one of its calls to the file system, or that call fails once. A start script then
// changes the modes and makes a folder. Afterwards each node serves exactly the model's folder, also after the application has
// deleted all that it had. The proof tries every call, and CI a seeded sample.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { walk } from '../../../../src/library/run/copy/disk.ts';
import { locate } from '../../../../src/library/run-format/folder-entries.ts';
import { Dice } from '../../../support/dice.ts';
import { IS_PROOF } from '../../../support/proof.ts';
import { FailingCalls, type Fault } from './failing-calls.ts';
import { type Machine, machines, save } from './machines.ts';
import { describeFolder } from './steps.ts';

const SEED = Number(process.env['KONTIKI_SEED'] ?? 1);
const CALLS_IN_CI = 2;
const FIRST = { 'db-wal': 'frames', 'jobs/1': 'one', 'jobs/old/2': 'two', 'cache/page': 'first' };

/** Without the ignored files and the start script's folder. */
const contentsOf = (root: string) =>
  describeFolder(root).filter(line => !/^(cache|made)\//.test(line));

interface Scene {
  readonly one: Machine;
  readonly two: Machine | undefined;
  /** The states that the cluster may have now. */
  allowed: string[][];
  /** Makes a change as the application. */
  unseen<T>(work: () => T): T;
}

interface Scenario {
  readonly size: number;
  before(scene: Scene): Promise<unknown>;
  run(scene: Scene): Promise<unknown>;
}

async function served(scene: Scene, machine: Machine): Promise<void> {
  save(machine.path, FIRST);
  fs.linkSync(join(machine.path, 'jobs/1'), join(machine.path, 'same'));
  fs.symlinkSync('jobs/1', join(machine.path, 'latest'));
  scene.allowed = [contentsOf(machine.path)];
  await (await machine.restart()).serve();
}

/** The change may be lost until its batch is acknowledged. */
async function startWith(scene: Scene, change: (root: string) => void): Promise<void> {
  const { one, unseen } = scene;
  await one.check();
  const serve = await one.start();
  unseen(() => change(one.path));
  const changed = unseen(() => contentsOf(one.path));
  scene.allowed.push(changed);
  await serve();
  scene.allowed = [changed];
}

const migrate = (root: string) => save(root, { 'jobs/1': 'migrated', 'new/file': 'new' });

async function failToStart({ one, unseen }: Scene): Promise<void> {
  await one.check();
  await one.start();
  unseen(() => migrate(one.path));
  await one.endEpoch();
  await one.check();
}

async function stop({ one }: Scene): Promise<void> {
  await one.endEpoch();
  await one.check();
  await one.keeper.leave(true);
}

const SCENARIOS: Record<string, Scenario> = {
  "a first start with the user's files": {
    size: 2,
    async before(scene) {
      save(scene.one.path, FIRST);
      scene.allowed = [contentsOf(scene.one.path)];
      await scene.one.restart();
    },
    run: scene => startWith(scene, migrate),
  },
  'a first start that fails on empty folders': {
    size: 2,
    async before(scene) {
      fs.mkdirSync(join(scene.one.path, 'made'), { recursive: true });
      scene.allowed = [[]];
      await scene.one.restart();
    },
    run: failToStart,
  },
  'a stop': { size: 2, before: scene => served(scene, scene.one), run: stop },
  'a stop of a cluster of one': {
    size: 1,
    before: scene => served(scene, scene.one),
    async run({ one }) {
      await one.endEpoch();
      await one.keeper.leave(true);
    },
  },
  'a start of a cluster of one': {
    size: 1,
    async before(scene) {
      const { one } = scene;
      await served(scene, one);
      await one.endEpoch();
      await one.keeper.leave(true);
      save(one.path, { 'jobs/1': 'edited' });
      scene.allowed = [contentsOf(one.path)];
      await one.restart();
    },
    run: scene => startWith(scene, migrate),
  },
  'a succession': {
    size: 2,
    async before(scene) {
      const one = scene.one;
      const two = scene.two!;
      await served(scene, one);
      await stop(scene);
      await (await one.restart()).check();
      const gate = await two.serve();
      fs.renameSync(join(two.path, 'jobs/old'), join(two.path, 'archive'));
      save(two.path, { 'archive/2': 'changed' });
      await gate.pass();
      scene.allowed = [contentsOf(two.path)];
      await two.endEpoch();
    },
    run: scene => startWith(scene, migrate),
  },
  'a failed start': {
    size: 2,
    async before(scene) {
      await served(scene, scene.one);
      await scene.one.endEpoch();
    },
    run: failToStart,
  },
  'a replacement': {
    size: 2,
    async before(scene) {
      await served(scene, scene.one);
      await scene.one.endEpoch();
      save(`${scene.one.path}-import`, { 'jobs/1': 'imported', jobs2: 'a file' });
    },
    async run(scene) {
      const source = `${scene.one.path}-import`;
      const imported = scene.unseen(() => contentsOf(source));
      const resolve = () => void (scene.allowed = [imported]);
      scene.one.keeper.replacement = { source, resolve, reject() {} };
      await startWith(scene, () => {}).finally(() => (scene.one.keeper.replacement = null));
    },
  },
};

function runStartScript({ path }: Machine): void {
  fs.mkdirSync(path, { recursive: true });
  for (const [one, stat] of [
    ['', fs.lstatSync(path, { bigint: true })] as const,
    ...walk(path, () => false),
  ])
    if (!stat.isSymbolicLink()) fs.chmodSync(locate(path, one), Number(stat.mode) | 0o200);
  fs.mkdirSync(join(path, 'made'), { recursive: true });
}

/** Returns the number of the launcher's calls. */
async function play({ size, before, run }: Scenario, fault: Fault | null): Promise<number> {
  await using world = await machines(size, '/dev/shm');
  const [one, two] = world.all as [Machine, Machine?];
  await two?.restart();
  const scene: Scene = { one, two, allowed: [], unseen: work => work() };
  await before(scene);
  let count = 0;
  let failed = '';
  {
    using calls = new FailingCalls(one.path, fault);
    scene.unseen = work => {
      if (fault?.kind === 'kill' && calls.failed !== null) throw new Error('killed');
      return calls.unseen(work);
    };
    await run(scene).catch(error => {
      if (calls.failed === null) throw error;
    });
    await one.endEpoch();
    [count, failed] = [calls.count, `${fault?.kind} at call ${fault?.call}, ${calls.failed}`];
  }
  if (fault?.kind !== 'error') {
    runStartScript(one);
    await one.restart();
  }
  const other = world.node.state.pointer.batch > 0 && two ? two : one;
  await one.check();
  const gate = await other.serve();
  expect(scene.allowed, failed).toContainEqual(contentsOf(other.path));
  for (const name of fs.readdirSync(other.path))
    if (name !== 'cache') fs.rmSync(join(other.path, name), { recursive: true });
  save(other.path, { last: 'last' });
  await gate.pass();
  const last = contentsOf(other.path);
  await other.endEpoch();
  await one.serve();
  expect(contentsOf(one.path), failed).toEqual(last);
  if (other !== one) expect(fs.existsSync(join(one.path, 'cache/page')), failed).toBe(false);
  expect(one.ownNames(/^unusable/).length, failed).toBeLessThan(2);
  return count;
}

describe.runIf(process.platform === 'linux').each(Object.keys(SCENARIOS))('during %s', name => {
  test.each(['kill', 'error'] as const)(
    'a launcher survives each %s',
    { timeout: 900_000 },
    async kind => {
      // The test of the file system waits for its clock at each start.
      using _ = vi.spyOn(Atomics, 'wait').mockReturnValue('ok');
      const scenario = SCENARIOS[name]!;
      const count = await play(scenario, null);
      expect(count).toBeGreaterThan(20);
      const dice = new Dice(SEED);
      const calls = IS_PROOF
        ? Array.from({ length: count }, (_, i) => i + 1)
        : Array.from({ length: CALLS_IN_CI }, () => dice.between(1, count));
      for (const call of calls) await play(scenario, { call, kind });
    },
  );
});
