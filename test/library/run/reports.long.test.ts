// What one launcher logs and reports at each step of an epoch, and how it treats its path, in virtual time.

import { describe, expect, test, vi } from 'vitest';
import type { LocalRoute } from '../../../src/library/run/launcher/route.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import { applicationOf, counterOf, launcherOf, serving, started } from './scenes.ts';
import { type Machine, START_MS, STOP_MS, type VirtualLaunchers } from './virtual-launchers.ts';

const statusOf = (machine: Machine) => launcherOf(machine).reporter.status;
const problemsOf = (machine: Machine) => launcherOf(machine).problems.map(({ name }) => name);
const stateOf = (world: VirtualLaunchers, { id }: Machine) => new RunState(world.cluster.node(id));
/** The lines that match, without their times. */
const logOf = (world: VirtualLaunchers, pattern: RegExp) =>
  world.log.filter(line => pattern.test(line)).map(line => line.replace(/^\d+ /, ''));
const timesOf = (world: VirtualLaunchers, pattern: RegExp) =>
  world.log.filter(line => pattern.test(line)).map(line => Number.parseInt(line, 10));
const startedAlone = (release: string, startMs = START_MS) =>
  started(1, world => {
    world.machines[0]!.release = release;
    world.startMs = startMs;
  });

describe('a start', () => {
  test('shows its progress until it serves, and then since when it does', async () => {
    await using world = await startedAlone('v1');
    const [machine] = world.machines as [Machine];
    expect(statusOf(machine)).toMatchObject({ unready: 'cluster', start: null });
    await world.until(() => statusOf(machine).start?.answer);
    expect(statusOf(machine)).toMatchObject({
      unready: 'untried',
      servesSince: null,
      start: {
        step: 'waiting',
        limitMs: START_MS,
        output: ['output of v1'],
        answer: { status: null },
      },
    });
    await world.serving();
    await world.clock.advance(1100);
    expect(statusOf(machine)).toMatchObject({
      unready: null,
      start: null,
      servesSince: expect.any(Number),
    });
    const launcher = launcherOf(machine);
    expect([launcher.isLive, launcher.uncontested, problemsOf(machine)]).toEqual([
      true,
      'application',
      [],
    ]);
    expect(launcher.reporter.totals).toMatchObject({ starts: 1, failures: 0, batches: 1 });
    expect(launcher.report).toMatchObject({ active: world.cluster.node(1).name, release: 'v1' });
    expect(stateOf(world, machine).pointer).toMatchObject({
      cluster: world.cluster.node(1).cluster,
      epoch: launcher.epoch,
    });
    expect(logOf(world, /serves on/)).toEqual([
      expect.stringMatching(
        /^the application serves on this node, with the release "v1", after 0\.\d s$/,
      ),
    ]);
  });

  test('that is not ready is logged after ten seconds, then rarely or with a new answer, and fails at its limit', async () => {
    await using world = await startedAlone('slow', 85_000);
    const [machine] = world.machines as [Machine];
    await world.clock.advance(72_000);
    applicationOf(machine).status = 503;
    await world.until(() => launcherOf(machine).status.lastFailure, 14_000);
    expect(logOf(world, /not ready after/).map(line => line.replace(/\.\d s/, ''))).toEqual(
      ['10: no answer', '60: no answer', '72: 503'].map(
        end => `the application is not ready after ${end}`,
      ),
    );
    expect(logOf(world, /has failed/)).toEqual([
      'the start has failed, and has changed nothing: the application was not ready within 85 s (--start-timeout): 503',
    ]);
  });

  test.each([
    [
      0,
      'the application has exited with code 0. Its command must stay in the foreground, not start a daemon',
    ],
    [1, 'the application has exited with code 1'],
  ])('that exits with %i is explained', async (exitCode, reason) => {
    await using world = await startedAlone('slow');
    const [machine] = world.machines as [Machine];
    await world.until(() => world.starts.length > 0);
    applicationOf(machine).crash(exitCode);
    await world.until(() => launcherOf(machine).status.lastFailure);
    expect(launcherOf(machine).status.failures).toMatchObject([
      { reason, exitCode, hasServed: false },
    ]);
    expect(statusOf(machine).outputs).toMatchObject([{ lines: ['output of slow'] }]);
    expect([statusOf(machine).unready, problemsOf(machine)]).toEqual(['untried', []]);
    expect(logOf(world, /start ends|stops on/)).toEqual([]);
  });

  test('ends at once with its node, and is no failure', async () => {
    await using world = await startedAlone('slow');
    const launcher = launcherOf(world.machines[0]!);
    await world.until(() => world.starts.length > 0);
    await world.run(launcher.stop(), 200);
    expect(logOf(world, /start ends|has failed/)).toEqual([
      "the application's start ends on this node, because its node stops",
    ]);
    expect([launcher.reporter.status.unready, world.machines[0]!.disk.file]).toEqual([
      'stopping',
      null,
    ]);
  });
});

describe('a run that ends by itself', () => {
  async function crash(world: VirtualLaunchers, code = 1): Promise<Machine> {
    const machine = await world.serving();
    const starts = world.starts.length;
    applicationOf(machine).crash(code);
    await world.until(() => world.starts.length > starts);
    return world.serving();
  }

  test('is a problem from the second time in a row on, until it has served for 30 s', async () => {
    await using world = await serving(1);
    expect(problemsOf(await crash(world, 0))).toEqual([]);
    const machine = await crash(world);
    expect([problemsOf(machine), statusOf(machine).unready]).toEqual([
      ['APPLICATION_CRASHING'],
      null,
    ]);
    await world.clock.advance(28_000);
    expect(problemsOf(machine)).toEqual(['APPLICATION_CRASHING']);
    await world.clock.advance(2500);
    expect([problemsOf(machine), problemsOf(await crash(world))]).toEqual([[], []]);
    expect(logOf(world, /run has ended/)).toEqual(
      ['0', '1. This node waits 1 s before its next attempt', '1'].map(
        end => `the run has ended: the application has exited with code ${end}`,
      ),
    );
    expect(launcherOf(machine).status.failures).toMatchObject([{ count: 3, hasServed: true }]);
  });

  test('makes a new release unready from the second time on, until it has served for 30 s', async () => {
    await using world = await serving(1);
    await world.deploy(world.active!, 'v2');
    const unreadyAt = async (machine: Machine) => {
      await world.clock.advance(100);
      return [statusOf(machine).unready, ...problemsOf(machine)];
    };
    expect(await unreadyAt(await crash(world))).toEqual([null]);
    expect(await unreadyAt(await crash(world))).toEqual(['failed']);
    await world.clock.advance(30_000);
    expect(await unreadyAt(world.active!)).toEqual([null]);
  });
});

describe('a stop', () => {
  test('closes the route, says why, and gives a request that does not end a third of its time, twice', async () => {
    await using world = await serving(1);
    const machine = world.active!;
    const launcher = launcherOf(machine);
    const { requests, epoch } = launcher.route as LocalRoute;
    const cuts: number[] = [];
    const from = world.clock.now();
    requests.all.add({ isEndless: false, cut: () => cuts.push(world.clock.now() - from) });
    const stopped = launcher.stop();
    await world.clock.advance(STOP_MS / 3 - 50);
    expect([launcher.route, launcher.status.active, applicationOf(machine).isRunning]).toEqual([
      null,
      null,
      true,
    ]);
    expect(stateOf(world, machine).roster).toMatchObject({
      serving: null,
      stop: { epoch, reason: 'its node stops' },
    });
    await world.run(stopped);
    expect(cuts.map(ms => Math.floor(ms / 200) * 200)).toEqual([(2 * STOP_MS) / 3]);
    expect(logOf(world, /stops on|complete|replicated/)).toEqual([
      'the application stops on this node, because its node stops',
      'data.db is a complete SQLite file again',
    ]);
  });

  test.each([
    ['is complete', 0],
    ['was changed', 1],
  ])(
    'of a cluster of one leaves the file at its batch, and writes it again only if it %s',
    async (_, writes) => {
      await using world = await serving(1);
      const machine = world.active!;
      const { site } = machine.process!;
      const position = {
        cluster: world.cluster.node(1).cluster,
        batch: stateOf(world, machine).pointer.batch,
      };
      const write = vi.spyOn(site, 'write');
      if (writes > 0) vi.spyOn(site, 'leave').mockResolvedValueOnce(false);
      await world.stop(machine);
      expect([write.mock.calls.length, machine.disk.record.leftAt]).toEqual([writes, position]);
    },
  );

  test("frees a standby's path, and ends its route and its request for the election", async () => {
    await using world = await serving();
    const first = world.active!;
    const [standby] = world.standbys as [Machine];
    const launcher = launcherOf(standby);
    expect([standby.disk.isBlocked, launcher.uncontested]).toEqual([true, null]);
    expect(launcher.route).toMatchObject({
      node: first.id,
      port: first.id,
      epoch: launcherOf(first).epoch,
    });
    await world.run(launcher.stop(), 400);
    const queue = world.cluster.node(first.id).applicationPort.queue('application');
    expect([standby.disk.isBlocked, queue.some(({ node }) => node === standby.id)]).toEqual([
      false,
      false,
    ]);
    expect(logOf(world, /data is in the cluster/)).toHaveLength(1);
    await world.stop(first);
    const next = await world.serving();
    await world.until(() => launcher.route?.port === next.id, 200);
    expect(timesOf(world, /serves on this node/)).toHaveLength(2);
  });
});

describe('a replacement', () => {
  function withImport(world: VirtualLaunchers): Machine {
    world.active!.disk.moved.set('import', [7]);
    world.images.add('7');
    return world.active!;
  }

  test('waits for no other, and leaves no request in the roster', async () => {
    await using world = await serving(1);
    const machine = withImport(world);
    const replaced = launcherOf(machine).replace('import');
    await expect(launcherOf(machine).replace('import')).rejects.toThrow('another replacement');
    expect([await world.run(replaced), await counterOf(world)]).toEqual(['replaced', 7]);
    expect([
      machine.disk.moved.get('replaced')![0],
      stateOf(world, machine).roster.launchers[1]!.replaces,
    ]).toEqual([1, undefined]);
    expect(logOf(world, /stops on|was replaced/)).toEqual([
      'the application stops on this node, because an operator replaces the data',
      'the data was replaced with import',
    ]);
  });

  test('that fails halfway changes nothing, and the application starts again', async () => {
    await using world = await serving(1);
    const machine = world.active!;
    vi.spyOn(machine.process!.site, 'read').mockImplementation(async function* () {
      yield { pages: [[1, Buffer.alloc(512, 9)]] };
      throw new Error('unreadable');
    });
    await expect(world.run(launcherOf(machine).replace('import'))).rejects.toThrow('unreadable');
    expect([await counterOf(world), stateOf(world, machine).roster.launchers[1]!.replaces]).toEqual(
      [1, undefined],
    );
    expect([launcherOf(machine).status.lastFailure, world.violations]).toEqual([null, []]);
    expect(logOf(world, /replacement/)).toEqual([
      'the replacement of the data has failed: unreadable',
    ]);
  });

  test('is refused before the cluster has started, and ends with a stop', async () => {
    await using world = await started(1);
    const launcher = launcherOf(world.machines[0]!);
    await expect(launcher.replace('import')).rejects.toThrow('has not started');
    await world.serving();
    const refused = expect(launcher.replace('import')).rejects.toThrow('the launcher stops');
    await world.run(Promise.all([launcher.stop(), refused]));
  });
});

test("rule set-aside: a standby sets the user's file aside, and knows a second copy of the first data", async () => {
  await using world = await started(3, world => {
    for (const { disk } of world.machines.slice(0, 2)) disk.putUsersFile([5], world);
  });
  await world.serving();
  await world.clock.advance(1500);
  const third = world.machines[2]!;
  await world.stop(third);
  third.disk.putUsersFile([6], world);
  await world.start(third);
  await world.until(() => third.disk.isBlocked, 2000);
  const namesAt = ({ disk }: Machine) =>
    [...disk.moved.keys()].map(name => name.replace(/-\d+/, ''));
  expect(world.machines.map(namesAt)).toEqual([['original'], ['original'], ['found']]);
  expect([
    await counterOf(world),
    logOf(world, /begins with|is not the cluster's data, so/).length,
  ]).toEqual([5, 2]);
});
