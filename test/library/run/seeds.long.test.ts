// Launchers under seeded faults in virtual time. Clients see one counter, the cluster only ever has a file that a ready
// application has had, no file of the user is deleted, and the application serves again once the faults have ended. With
// even seeds, the cluster has a folder. A launcher with the other flag is refused before it is ready, and changes nothing.

import { describe, expect, test } from 'vitest';
import { pause, waitAtMost } from '../../../src/core/base/clock.ts';
import { homeOf, type NearbyFolder } from '../../../src/library/run/decisions/data-kind.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import { FORMATS } from '../../../src/library/run-format/page-tables.ts';
import { checkLinearizable, counterModel } from '../../../src/verify/check/index.ts';
import { giveCrashHints } from '../../support/crash-hints.ts';
import { seedRange } from '../../support/proof.ts';
import type { Image } from './model-site.ts';
import { type Machine, VirtualLaunchers } from './virtual-launchers.ts';

const [FIRST, LAST = FIRST] = seedRange({ ci: '1-4', proof: '1-150' }).split('-').map(Number);
const SEEDS = Array.from({ length: LAST! - FIRST! + 1 }, (_, i) => FIRST! + i);
const FAULTS = 8;

/** Rule `data-kind`. Afterwards the machine runs with its own flag again. */
async function startWithOtherFlag(world: VirtualLaunchers, machine: Machine): Promise<void> {
  const { disk } = machine;
  const { dice, violations } = world;
  await (dice.chance(0.5) ? world.stop(machine) : world.kill(machine));
  const hasDir = !disk.hasDir;
  const earlier: NearbyFolder = {
    path: 'earlier',
    place: dice.pick(['beside', hasDir ? 'inside' : 'around'] as const),
    isFolder: disk.hasDir,
    cluster: disk.record.cluster,
    hasNode: true,
    isNamed: dice.chance(0.5),
    hasFile: hasDir,
  };
  if (homeOf({ hasDir, hasOwn: false, keepsNode: true, nearby: [earlier] }).kind === 'own')
    violations.push('a node starts empty beside its own data');
  const contents = (): string => JSON.stringify([disk.file, disk.record, [...disk.moved]]);
  const before = contents();
  disk.hasDir = hasDir;
  await world.start(machine);
  const { launcher } = machine.process!;
  let refusal: string | undefined;
  launcher.failed.catch(error => (refusal = error.message));
  await world.until(() => refusal !== undefined || launcher.isReady);
  expect([refusal, launcher.isReady]).toEqual([
    expect.stringContaining('Start this node with'),
    false,
  ]);
  await world.stop(machine);
  if (contents() !== before) violations.push('a launcher that was refused has changed the data');
  disk.hasDir = !hasDir;
  await world.start(machine);
}

async function simulate(seed: number): Promise<string[]> {
  await using world = new VirtualLaunchers(seed);
  const { dice, clock, machines } = world;
  const hasDir = seed % 2 === 0;
  for (const { disk } of machines) disk.hasDir = hasDir;
  const usersFiles: [Machine, Image][] = [];
  const putFile = (machine: Machine, image: Image) =>
    machine.disk.putUsersFile(image, world) && usersFiles.push([machine, image]);
  for (const machine of dice.some(machines)) putFile(machine, [0, 7, 8, 9, 10, 11]);
  await world.startAll();

  let isDone = false;
  /** The key of an epoch that gets no writes. One that can't be replicated would hold up its stale reads too. */
  let onlyReadsAt: string | null = null;
  const client = async () => {
    while (!isDone) {
      const entry = dice.pick(machines);
      const kind =
        onlyReadsAt !== null && onlyReadsAt === entry.process?.launcher.route?.key
          ? 'get'
          : dice.pick(['add', 'get']);
      await waitAtMost(clock, 300, world.call(entry, kind));
      await pause(clock, dice.between(1, 250));
    }
  };
  const clients = Array.from({ length: 3 }, client);
  const wait = (ms: number) => clock.advance(dice.between(0, ms));
  const application = (machine: Machine) => machine.process!.site.application;
  const faults: ((machine: Machine) => Promise<unknown> | unknown)[] = [
    async machine => {
      await world.kill(machine);
      await wait(3000);
      await world.start(machine);
    },
    async machine => {
      await world.stop(machine);
      if (world.starts.length > 0 && world.history.length > 0)
        putFile(machine, [500_000, dice.between(1, 1e9)]);
      await world.start(machine);
    },
    async () => {
      for (const machine of machines) await world.kill(machine);
      await world.startAll();
    },
    ...[true, false].map(isSilent => async (machine: Machine) => {
      onlyReadsAt = (dice.chance(0.5) && machine.process!.launcher.route?.key) || null;
      await clock.advance(100);
      world.isolate(machine, isSilent);
      await wait(10_000);
      world.heal();
      onlyReadsAt = null;
    }),
    machine => application(machine)?.crash(1),
    machine => Object.assign(application(machine) ?? {}, { isOverwritten: true }),
    machine => world.deploy(machine, dice.pick(['v1', 'v2', 'v3', 'broken'])),
  ];
  for (let i = 0; i < FAULTS; i++) {
    await wait(2000);
    const hasServed = world.history.some(({ outcome }) => outcome === 'ok');
    if (hasServed && dice.chance(0.3)) await startWithOtherFlag(world, dice.pick(machines));
    // The fault may hit a move of the application, which then fails.
    if (dice.chance(0.4)) {
      dice
        .pick(machines)
        .process!.launcher.transfer(dice.pick(machines).id)
        .catch(() => {});
      await wait(600);
    }
    await dice.pick(faults)((dice.chance(0.7) && world.active) || dice.pick(machines));
  }

  for (const machine of machines)
    if (machine.release === 'broken') await world.deploy(machine, 'v4');
  // A new release that the faults have ended twice waits for its operator, as one that crashes by itself does.
  await clock.advance(1000);
  for (const machine of machines)
    if (machine.process!.launcher.problems.some(({ name }) => name === 'RELEASE_FAILED'))
      await world.deploy(machine, machine.release);
  await world.until(() => machines.every(({ process }) => process!.launcher.isReady));
  await world.serving();
  await clock.advance(1000);
  isDone = true;
  await world.run(Promise.all(clients));
  const active = await world.serving();
  await world.kill(active);
  // No other release stands in for the one that has served last.
  if (!machines.some(one => one !== active && one.release === active.release))
    await world.start(active);
  const last = await world.serving();
  expect(await world.run(world.call(last, 'get'))).toBeGreaterThan(0);
  await clock.advance(500);

  const { violations } = world;
  const verdict = checkLinearizable(world.history, counterModel()).verdict;
  if (verdict !== 'legal') violations.push(`the history is ${verdict}`);
  if (world.rowsAt(last) !== world.storedAt(last).length) violations.push('rows are left over');
  const { format } = new RunState(world.cluster.node(last.id)).pointer;
  if (format !== FORMATS[hasDir ? 'folder' : 'file'])
    violations.push('the kind of data has changed');
  for (const [{ disk }, image] of usersFiles) {
    const kept = [...disk.moved].filter(([name]) => name !== 'ready').map(([, one]) => one);
    if (!kept.includes(image)) violations.push(`a file of the user is lost: ${image}`);
  }
  return violations;
}

describe('kontiki run in virtual time', () => {
  test.each(SEEDS)('seed %i', async seed => {
    if (seed % 4 !== 0) giveCrashHints();
    expect(await simulate(seed)).toEqual([]);
  });
});
