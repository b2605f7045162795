// The ends of an epoch, in virtual time: the last batch of a stop, a batch that does not fit, and standbys without a current copy.

import { describe, expect, test } from 'vitest';
import { applicationOf, counterOf, healthOf, launcherOf, serving } from './scenes.ts';
import { type Machine, STOP_MS, type VirtualLaunchers } from './virtual-launchers.ts';

const foundAt = ({ disk }: Machine) =>
  [...disk.moved].filter(([name]) => name.startsWith('found')).map(([, image]) => image[0]);

function savesAtEnd(machine: Machine, lastBatchMs: number): Machine {
  Object.assign(applicationOf(machine), { lastWrites: 2, lastBatchMs });
  return machine;
}

describe('rule last-batch', () => {
  test("the last batch gets the rest of the stop's time", async () => {
    await using world = await serving();
    const first = savesAtEnd(world.active!, 0.75 * STOP_MS);
    expect(await world.stop(first)).toBeNull();
    expect([await counterOf(world), foundAt(first)]).toEqual([3, []]);
  });

  test('writes that miss it are set aside and reported, within the time of the stop', async () => {
    await using world = await serving();
    const first = savesAtEnd(world.active!, 2 * STOP_MS);
    const from = world.clock.now();
    expect(await world.stop(first)).toMatch(/^found/);
    expect(world.clock.now() - from).toBeLessThan(STOP_MS);
    expect([await counterOf(world), foundAt(first)]).toEqual([1, [3]]);
    expect(world.log.join('\n')).toMatch(/not replicated in time.*They are in found/);
    await world.start(first);
    await world.until(() => launcherOf(first).problems.some(one => one.name === 'FILE_SET_ASIDE'));
  });

  test('a move of the application sets them aside too, and a later stop does not fail for that', async () => {
    await using world = await serving();
    const first = savesAtEnd(world.active!, 2 * STOP_MS);
    await world.run(launcherOf(first).transfer(world.standbys[0]!.id));
    expect([foundAt(first), await world.stop(first)]).toEqual([[3], null]);
  });

  test.each(['stop', 'restart'])('a cluster of one keeps them through a %s', async end => {
    await using world = await serving(1);
    const machine = savesAtEnd(world.active!, 2 * STOP_MS);
    if (end === 'stop') {
      expect(await world.stop(machine)).toBeNull();
      expect(machine.disk.file!.image[0]).toBe(3);
      await world.start(machine);
    } else {
      applicationOf(machine).mustRestart = true;
      await world.until(() => world.starts.length === 2);
    }
    expect([await counterOf(world), [...machine.disk.moved.keys()]]).toEqual([3, ['ready']]);
  });

  test('what a crash has left is taken back', async () => {
    await using world = await serving();
    const first = savesAtEnd(world.active!, 2 * STOP_MS);
    applicationOf(first).crash(1);
    applicationOf(first).add();
    await world.until(() => world.starts.length === 2);
    expect([await counterOf(world), foundAt(first)]).toEqual([1, []]);
  });

  test('a stop without a quorum sets nothing aside if the application has written nothing', async () => {
    await using world = await serving();
    const first = world.active!;
    for (const standby of world.standbys) await world.kill(standby);
    expect([await world.stop(first), foundAt(first)]).toEqual([null, []]);
  });

  test('standbys that stop at the same time keep the quorum for it', async () => {
    await using world = await serving();
    const first = savesAtEnd(world.active!, 2000);
    const standbys = world.standbys;
    const stop = async (machine: Machine) => {
      const setAside = await launcherOf(machine).stop();
      await world.cluster.node(machine.id).close();
      return setAside;
    };
    const stops = standbys.map(stop);
    await world.clock.advance(200);
    expect(await world.run(Promise.all([...stops, stop(first)]), STOP_MS)).toEqual([
      null,
      null,
      null,
    ]);
    for (const machine of world.machines) await world.kill(machine);
    await world.startAll();
    expect(await counterOf(world)).toBe(3);
  });

  test('a standby that stops alone does not wait for long', async () => {
    await using world = await serving();
    await world.run(launcherOf(world.standbys[0]!).stop(), 400);
  });
});

describe('rule disk-reserve', () => {
  /** Resolves to whether the application still serves after its file has grown by 1 MiB. */
  async function grows(world: VirtualLaunchers, full: readonly Machine[]): Promise<boolean> {
    for (const { disk } of full) disk.freeBytes = 60 * 2 ** 20;
    await world.clock.advance(12_000);
    const { route } = launcherOf(world.active!);
    applicationOf(world.active!).grow(2048);
    const passed = route!.gate!.pass()!.then(() => true);
    return world.run(passed.catch(() => false));
  }

  test.each<[string, boolean, (world: VirtualLaunchers) => Machine[]]>([
    ['the active node', false, world => [world.active!]],
    ['one standby', true, world => [world.standbys[0]!]],
    ['both standbys', false, world => world.standbys],
  ])('while %s lacks room, the data can grow: %s', async (_, isAllowed, pick) => {
    await using world = await serving();
    const size = world.storedAt(world.active!).length;
    expect(await grows(world, pick(world))).toBe(isAllowed);
    if (isAllowed) return;
    await world.until(() => world.starts.length === 2);
    expect(await world.run(world.call(await world.serving(), 'add'))).toBe(2);
    expect(world.storedAt(world.active!).length).toBeLessThan(size + 20);
    expect(launcherOf(world.active!).status.lastFailure!.reason).toContain('less than 64 MiB');
  });
});

describe('rule unfit-standby', () => {
  const verdictOf = (world: VirtualLaunchers) => {
    const { health, canLose, problems } = world.cluster
      .node(world.active!.id)
      .inspector.clusterReport();
    return [health, canLose, ...problems.map(({ name }) => name)];
  };

  test('only a standby whose copy is current counts, and takes over', async () => {
    await using world = await serving();
    const first = world.active!;
    const [one, two] = world.standbys as [Machine, Machine];
    const settled = async () => {
      await world.clock.advance(15_000);
      return verdictOf(world);
    };
    one.disk.copyError = 'EIO: i/o error';
    expect(await settled()).toEqual(['degraded', 1, 'COPY_NOT_READY']);
    expect(healthOf(world, first).problems[0]!.detail).toContain('EIO: i/o error');
    two.disk.followMs = 30_000;
    expect(await settled()).toEqual(['degraded', 0, 'COPY_NOT_READY', 'COPY_NOT_READY']);
    await world.clock.advance(15_000);
    expect(await settled()).toEqual(['degraded', 1, 'COPY_NOT_READY']);
    await world.stop(first);
    expect([await world.serving(), launcherOf(two).status.lastFailure]).toEqual([two, null]);
    one.disk.copyError = null;
    await world.start(first);
    expect(await settled()).toEqual(['healthy', 1]);
  });

  test('standbys without room do not count, and a new release there stops nothing', async () => {
    await using world = await serving();
    const first = world.active!;
    const standbys = world.standbys;
    standbys[0]!.disk.copyError = 'EIO';
    await world.deploy(standbys[0]!, 'v2');
    standbys[1]!.process!.site.lacksRoom = 'the disk lacks 5 MiB';
    await world.clock.advance(15_000);
    expect([world.active, verdictOf(world)[1], world.starts.length]).toEqual([first, 0, 1]);
  });

  test('a node whose copy fails still takes a replacement', async () => {
    await using world = await serving();
    const [machine] = world.standbys as [Machine];
    machine.disk.copyError = 'EIO';
    await world.clock.advance(2000);
    machine.disk.moved.set('import', [7]);
    world.images.add('7');
    await world.run(launcherOf(machine).replace('import'));
    expect(await counterOf(world)).toBe(7);
  });
});
