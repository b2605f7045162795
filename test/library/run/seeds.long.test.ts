// Launchers under seeded faults in virtual time. Clients see one counter, the cluster only ever has a file that a ready
// application has had, no file of the user is deleted, and the application serves again once the faults have ended. With
// even seeds, the cluster gains a folder meanwhile.

import { describe, expect, test } from 'vitest';
import { pause, waitAtMost } from '../../../src/core/base/clock.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import { FORMATS } from '../../../src/library/sqlite/import-export/page-tables.ts';
import { checkLinearizable, counterModel } from '../../../src/verify/check/index.ts';
import { giveCrashHints } from '../../support/crash-hints.ts';
import { seedRange } from '../../support/proof.ts';
import type { Image } from './model-site.ts';
import { type Machine, VirtualLaunchers } from './virtual-launchers.ts';

const [FIRST, LAST = FIRST] = seedRange({ ci: '1-4', proof: '1-150' }).split('-').map(Number);
const SEEDS = Array.from({ length: LAST! - FIRST! + 1 }, (_, i) => FIRST! + i);
const FAULTS = 8;

async function simulate(seed: number): Promise<string[]> {
  await using world = new VirtualLaunchers(seed);
  const { dice, clock, machines } = world;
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
  const withoutDir = seed % 2 === 0 ? [...machines] : [];
  const source = machines[seed % 3]!;
  const giveDir = async (machine: Machine) => {
    await world.stop(machine);
    // The folder has another path than the file had.
    if (machine.disk.file !== null) machine.disk.moved.set('earlier path', machine.disk.file.image);
    Object.assign(machine.disk, { filesFrom: source.id, file: null, isBlocked: false });
    putFile(machine, [600_000, machine.id]);
    await world.start(machine);
  };
  for (let i = 0; i < FAULTS; i++) {
    await wait(2000);
    const hasServed = world.history.some(({ outcome }) => outcome === 'ok');
    if (withoutDir.length > 0 && hasServed && dice.chance(0.5)) await giveDir(withoutDir.pop()!);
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

  for (const machine of withoutDir) await giveDir(machine);
  // As the status asks, if the named node was left out of a deploy.
  if (seed % 2 === 0) await world.deploy(source, 'v5');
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
  if (seed % 2 === 0 && new RunState(world.cluster.node(last.id)).pointer.format !== FORMATS.folder)
    violations.push('the cluster has not gained its folder');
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
