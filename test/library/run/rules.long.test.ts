// The slower cases of rules.test.ts.

import { hostname } from 'node:os';
import { describe, expect, test } from 'vitest';
import type { LocalRoute } from '../../../src/library/run/launcher/route.ts';
import { applicationOf, counterOf, healthOf, launcherOf, serving, started } from './scenes.ts';
import { type Machine, START_MS, type VirtualLaunchers } from './virtual-launchers.ts';

describe('an epoch', () => {
  test('rules ready-check and first-batch: a start that is not ready in time leaves no trace, and another node tries', async () => {
    await using world = await serving();
    await world.deploy(world.standbys[0]!, 'slow');
    await world.until(() => world.starts.at(-1)!.release === 'slow');
    await world.clock.advance(START_MS - 1000);
    expect(world.active).toBeUndefined();
    const { verdict, problems } = healthOf(world, world.machines[0]!);
    expect([verdict, problems[0]!.name]).toEqual(['degraded', 'APPLICATION_DOWN']);
    expect((await world.serving(3000)).release).toBe('v1');
    expect(await counterOf(world)).toBe(1);
    expect(launcherOf(world.active!).status.lastFailure!.reason).toContain('--start-timeout');
  });

  test.each([
    [null, true],
    [502, false],
  ])(
    'rule epoch-end: if the probe gets %s, answers to clients keep it running: %s',
    async (status, isKept) => {
      await using world = await serving();
      const application = Object.assign(applicationOf(world.active!), { isHung: true, status });
      const { requests } = launcherOf(world.active!).route as LocalRoute;
      for (let i = 0; i < 10; i++) {
        requests.hasAnswered = true;
        await world.clock.advance(5000);
      }
      expect(application.isRunning).toBe(isKept);
    },
  );

  test('rule epoch-end: it ends after 30 s of failed probes, in which the application was not suspended', async () => {
    await using world = await serving();
    const application = applicationOf(world.active!);
    application.isHung = true;
    application.suspendedMs = 0;
    await world.clock.advance(20_000);
    application.suspendedMs = 15_000;
    await world.clock.advance(34_000);
    expect(application.isRunning).toBe(true);
    await world.until(() => !application.isRunning, 8000);
    expect(await counterOf(world)).toBe(1);
  });

  test.each([
    ['an answer below 500', { status: 429 }, { status: 500 }],
    [
      'an upload that it reads',
      { isHung: true, isReadingUpload: true },
      { isReadingUpload: false },
    ],
  ])('rule epoch-end: %s shows that the application is alive', async (_, alive, dead) => {
    await using world = await serving(1);
    const application = Object.assign(applicationOf(world.active!), alive, { probes: 0 });
    await world.clock.advance(90_000);
    expect([application.isRunning, application.probes]).toEqual([true, 9]);
    Object.assign(application, dead);
    await world.clock.advance(25_000);
    expect(application.isRunning).toBe(true);
    await world.until(() => !application.isRunning, 20_000);
  });

  test.each([
    [1000, 2],
    [4000, 1],
  ])(
    'rule epoch-end: with an election timeout of %i ms, a pause of 7 s leads to %i starts',
    async (electionMs, starts) => {
      await using world = await started(3, all => (all.electionMs = electionMs));
      await world.serving();
      world.clock.skip(7000);
      await world.clock.advance(2000);
      expect(world.starts).toHaveLength(starts);
    },
  );
});

describe('the succession', () => {
  test("the next start begins within a second of the launcher's death", async () => {
    await using world = await serving();
    await world.until(() => world.cluster.node(world.active!.id).isLeader);
    const lock = await world.run(world.cluster.node(world.active!.id).lock('of a user'));
    const other = world.cluster.node(world.standbys[0]!.id);
    await world.kill(world.active!);
    await world.until(() => world.starts.length === 2, 1000);
    expect((await world.run(other.locks.list())).map(({ holder }) => holder.token)).toContain(
      lock.token,
    );
  });

  test('an application that keeps crashing is retried with a growing delay, and costs no node', async () => {
    await using world = await started(1, ({ machines }) => (machines[0]!.release = 'broken'));
    await world.until(() => world.starts.length === 6);
    const gaps = world.starts
      .slice(1)
      .map(({ at }, i) => Math.floor((at - world.starts[i]!.at) / 1000));
    expect(gaps).toEqual([0, 1, 2, 4, 8]);
    const launcher = launcherOf(world.machines[0]!);
    expect([launcher.isLive, launcher.isReady]).toEqual([true, false]);
    expect(launcher.status.lastFailure).toMatchObject({ exitCode: 3, release: 'broken' });
  });

  test.each([0, 1, 2])(
    'rule new-release: a rolling deploy from node %i on starts the application at most twice',
    async from => {
      await using world = await serving();
      for (const i of [0, 1, 2]) {
        const machine = world.machines[(from + i) % 3]!;
        await world.deploy(machine, 'v2');
        await world.until(() => launcherOf(machine).isReady);
        expect(launcherOf(machine).status.release).toBe('v2');
      }
      await world.clock.advance(2000);
      const releases = world.starts.slice(1).map(({ release }) => release);
      // The node that took over is not restarted again, and the one that had served hands over once.
      expect([['v2'], ['v1', 'v2']]).toContainEqual(releases);
    },
  );

  test('rule new-release: a failed release stays unready and stops trying, until its node restarts', async () => {
    await using world = await serving();
    const machine = world.standbys[0]!;
    for (const count of [1, 2]) {
      await world.deploy(machine, 'broken');
      await world.clock.advance(8000);
      expect(world.starts.filter(({ release }) => release === 'broken')).toHaveLength(count);
      expect([world.active!.release, launcherOf(machine).isReady]).toEqual(['v1', false]);
    }
    expect(healthOf(world, machine).problems.map(({ name }) => name)).toContain('RELEASE_FAILED');
    expect(await counterOf(world)).toBe(1);
    await world.deploy(machine, 'v1');
    await world.until(() => launcherOf(machine).isReady, 3000);
  });

  test('rule new-release: the previous release neither takes over when it restarts, nor succeeds while the last one can', async () => {
    await using world = await serving();
    const [updated, other] = world.standbys as [Machine, Machine];
    await world.deploy(updated, 'v2');
    await world.until(() => world.active === updated);
    await world.deploy(other, 'v1');
    await world.until(() => launcherOf(other).isReady, 3000);
    applicationOf(updated).crash(1);
    await world.clock.advance(3000);
    expect(world.starts.map(({ release }) => release)).toEqual(['v1', 'v2', 'v2']);
    await world.kill(updated);
    await world.clock.advance(20_000);
    expect([world.active, launcherOf(other).status.waitsFor]).toEqual([
      undefined,
      expect.stringContaining(
        `Start node ${updated.id}, or restart another node with that release`,
      ),
    ]);
    await expect(launcherOf(other).replace('new.db')).rejects.toThrow('with the release "v2"');
    // A scale-down ends the wait.
    await world.run(world.cluster.node(other.id).members.remove(updated.id));
    expect((await world.serving(3000)).release).toBe('v1');
  });

  test.each(['a crash', 'a partition'])(
    'rule new-release: the last release takes over again after %s, unless it was rolled back',
    async fault => {
      await using world = await serving();
      const updated = world.standbys[0]!;
      await world.deploy(updated, 'v2');
      await world.until(() => world.active === updated);
      if (fault === 'a crash') await world.kill(updated);
      else world.isolate(updated, true);
      await world.clock.advance(15_000);
      world.heal();
      if (fault === 'a crash') await world.start(updated);
      await world.until(() => world.active === updated, 10_000);
      await world.deploy(updated, 'v1');
      await world.clock.advance(10_000);
      expect(world.starts.map(({ release }) => release)).toEqual(['v1', 'v2', 'v2', 'v1']);
    },
  );

  test('a new release that crashes soon after each start stops the rollout, and gives way only to a rollback', async () => {
    await using world = await serving();
    const machine = world.standbys[0]!;
    await world.deploy(machine, 'v2');
    for (const count of [2, 3]) {
      await world.until(() => world.active === machine && world.starts.length === count);
      applicationOf(machine).crash(1);
    }
    await world.clock.advance(500);
    const other = world.standbys.find(one => one !== machine)!;
    expect(launcherOf(other).status.waitsFor).toContain(
      `It has failed on node ${machine.id}. Deploy a corrected release, or restart`,
    );
    await world.clock.advance(5000);
    expect([world.active!.release, launcherOf(machine).isReady]).toEqual(['v2', false]);
    expect(world.starts.map(({ release }) => release)).toEqual(['v1', 'v2', 'v2', 'v2']);
    await world.deploy(machine, 'v1');
    expect((await world.serving(3000)).release).toBe('v1');
  });
});

describe('rule ready-copy', () => {
  test('a new release takes over only when its copy is ready', async () => {
    await using world = await serving();
    const first = world.active!;
    const next = world.standbys[0]!;
    await world.stop(next);
    next.disk.followMs = 10_000;
    await world.start(next, 'v2');
    await world.clock.advance(9000);
    expect(world.active).toBe(first);
    await world.until(() => world.active === next, 5000);
  });

  test('a standby without room degrades the verdict', async () => {
    await using world = await serving();
    world.standbys[0]!.process!.site.lacksRoom = 'the disk lacks 5 MiB';
    await world.until(() => healthOf(world, world.active!).verdict === 'degraded', 15_000);
    const [problem] = healthOf(world, world.active!).problems;
    expect(problem).toMatchObject({
      name: 'DISK_NEARLY_FULL',
      detail: expect.stringContaining('5 MiB'),
    });
  });
});

describe('rule reachability', () => {
  const reporting = (world: VirtualLaunchers) =>
    world.machines.filter(one =>
      launcherOf(one).problems.some(({ name }) => name === 'PORT_BLOCKED'),
    );
  const readyIn = (world: VirtualLaunchers) =>
    world.machines.filter(one => launcherOf(one).isReady);

  test('an active node that the others cannot reach yields, and is passed over later', async () => {
    await using world = await serving();
    const first = world.active!;
    world.isPortBlocked = (_, to) => to === first.id;
    await world.until(() => world.active && world.active !== first, 20_000);
    await world.clock.advance(5000);
    expect([reporting(world).length, readyIn(world).length]).toEqual([2, 3]);
    // The node that has yielded is then the first to wait.
    for (let i = 0; i < 2; i++) {
      await world.deploy(world.active!, 'v1');
      await world.clock.advance(20_000);
    }
    expect(world.starts.slice(1).map(({ node }) => node)).not.toContain(first.id);
    expect(await counterOf(world)).toBe(1);
    world.isPortBlocked = () => false;
    await world.until(() => reporting(world).length === 0, 5000);
  });

  test.each([
    ['one standby is blocked', (from: number, standby: number) => from === standby, 2],
    ['all ports are blocked', () => true, 1],
  ])(
    'the application stays if %s, and such a standby is not ready',
    async (_, isBlocked, ready) => {
      await using world = await serving();
      const [standby] = world.standbys;
      world.isPortBlocked = from => isBlocked(from, standby!.id);
      await world.clock.advance(30_000);
      expect([world.starts.length, readyIn(world).length]).toEqual([1, ready]);
      expect(reporting(world)).toContain(standby);
      expect(world.log.join('\n')).toMatch(/PORT_BLOCKED.*can't connect to .*: refused/);
      expect(healthOf(world, world.active!).problems).toContainEqual(
        expect.objectContaining({ name: 'PORT_BLOCKED' }),
      );
    },
  );

  test('the application stays if the only two nodes that run miss each other', async () => {
    await using world = await serving();
    await world.stop(world.standbys[0]!);
    await world.clock.advance(3000);
    world.isPortBlocked = () => true;
    await world.clock.advance(30_000);
    expect(world.starts).toHaveLength(1);
  });

  test('a lost node is no blocked port, so the standbys stay ready and hold their requests', async () => {
    await using world = await serving();
    const lost = world.active!;
    await world.clock.advance(9000);
    world.isolate(lost, true);
    world.isPortBlocked = (from, to) => from === lost.id || to === lost.id;
    await world.clock.advance(30_000);
    expect(world.log.join('\n')).not.toContain("can't connect");
  });

  test('a node whose application fails to start costs one attempt in ten minutes', async () => {
    await using world = await serving();
    const first = world.active!;
    for (const one of world.standbys)
      one.process!.site.start = () => Promise.reject(new Error('no'));
    world.isPortBlocked = (_, to) => to === first.id;
    await world.clock.advance(90_000);
    expect([world.starts.length, world.active]).toEqual([2, first]);
  });

  test('a standby forwards with the encryption of the peers', async () => {
    await using world = await serving();
    expect(launcherOf(world.standbys[0]!).route).toMatchObject({ peerHost: expect.any(String) });
  });
});

test('every node reports a member that alone lacks the backup location', async () => {
  await using world = await started(3, ({ machines }) => {
    for (const machine of machines) machine.hasBackups = machine.id !== 2;
  });
  const details = () =>
    world.machines.flatMap(one => launcherOf(one).problems.map(({ detail }) => detail));
  await world.serving();
  const naming = (name: string) => expect.stringContaining(`while ${name} is active`);
  expect(details()).toEqual(['node 2', hostname(), 'node 2'].map(naming));
  expect(healthOf(world, world.machines[0]!).verdict).toBe('degraded');
  await world.deploy(Object.assign(world.machines[1]!, { hasBackups: true }), 'v1');
  await world.clock.advance(5000);
  expect(details()).toEqual([]);
});

describe("the user's file", () => {
  const waitOf = (machine: Machine) => launcherOf(machine).status.waitsFor;

  test('rule first-data: what a stopped member has said earlier does not count', async () => {
    await using world = await started(3, all => {
      for (const machine of all.machines) machine.release = 'broken';
    });
    await world.until(() => world.starts.length > 0);
    for (const machine of world.machines) await world.stop(machine);
    const [first, second, third] = world.machines as [Machine, Machine, Machine];
    expect(third.disk.putUsersFile([41], world)).toBe(true);
    for (const machine of [first, second]) await world.start(machine, 'v1');
    await world.clock.advance(10_000);
    expect([world.active, waitOf(first)]).toEqual([
      undefined,
      expect.stringContaining('Start node 3'),
    ]);
    await world.start(third, 'v1');
    expect(await counterOf(world)).toBe(41);
  });

  test('rule first-data: different files make it wait until one is left', async () => {
    await using world = await started(3, all => {
      for (const i of [0, 1]) all.machines[i]!.disk.putUsersFile([40 + i], all);
    });
    await world.clock.advance(5000);
    expect([world.starts, waitOf(world.machines[2]!)]).toEqual([
      [],
      expect.stringContaining('node 1, node 2 have different files'),
    ]);
    world.machines[0]!.disk.file = null;
    expect(await counterOf(world)).toBe(41);
  });

  test('rule first-data: a folder of an earlier cluster makes it wait, with or without a copy', async () => {
    await using world = await started(3, ({ machines }) => {
      machines[1]!.disk.record = { cluster: 77, leftAt: null };
    });
    await world.clock.advance(5000);
    expect([world.starts, waitOf(world.machines[0]!)]).toEqual([
      [],
      expect.stringContaining('of node 2 is from a cluster that had'),
    ]);
  });

  test('a replacement stops the application, keeps the database, and commits the file', async () => {
    await using world = await serving();
    const first = world.active!;
    const standby = world.standbys[0]!;
    const image = [41, 1, 2, 3, 4, 5];
    standby.disk.moved.set('new.db', image);
    world.images.add(image.join());
    await expect(world.run(launcherOf(standby).replace('missing.db'))).rejects.toThrow();
    expect(await counterOf(world)).toBe(1);
    await world.run(launcherOf(standby).replace('new.db'));
    expect([applicationOf(first).isRunning, standby.disk.moved.get('replaced')![0]]).toEqual([
      false,
      1,
    ]);
    expect(await counterOf(world)).toBe(41);
  });
});
