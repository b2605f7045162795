// The rules of docs/internals/run.md that the launcher decides, in virtual time. command.long.test.ts has the others.

import { hostname } from 'node:os';
import { describe, expect, test, vi } from 'vitest';
import { Gate } from '../../../src/library/run/launcher/gate.ts';
import type { LocalRoute } from '../../../src/library/run/launcher/route.ts';
import { Deposed, PageWriter, type Part } from '../../../src/library/run/state/page-writer.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import { database } from '../../../src/library/sqlite/index.ts';
import { checkLinearizable, counterModel } from '../../../src/verify/check/index.ts';
import { giveCrashHints } from '../../support/crash-hints.ts';
import { type Machine, START_MS, VirtualLaunchers } from './virtual-launchers.ts';

const NEVER = new AbortController().signal;

async function started(size = 3, prepare: (world: VirtualLaunchers) => void = () => {}) {
  giveCrashHints();
  const world = new VirtualLaunchers(1, size);
  prepare(world);
  await world.startAll();
  return world;
}

/** All launchers have registered, and the counter is 1. */
async function serving(size = 3) {
  const world = await started(size);
  await world.run(world.call(await world.serving(), 'add'));
  await world.clock.advance(200);
  return world;
}

const launcherOf = (machine: Machine) => machine.process!.launcher;
const applicationOf = (machine: Machine) => machine.process!.site.application!;
const healthOf = (world: VirtualLaunchers, { id }: Machine) => world.cluster.node(id).health();
const counterOf = async (world: VirtualLaunchers) =>
  world.run(world.call(await world.serving(), 'get'));

describe('the pages', () => {
  async function* batch(...parts: (readonly number[])[]): AsyncGenerator<Part> {
    for (const [i, [number, value, pageCount]] of parts.entries()) {
      const bytes = Buffer.alloc(512);
      bytes.writeUInt32BE(value!);
      const isLast = i === parts.length - 1 && pageCount !== undefined;
      yield { pages: [[number!, bytes]], ...(isLast && { size: { pageSize: 512, pageCount } }) };
    }
  }

  async function opened() {
    const world = new VirtualLaunchers(1);
    await world.run(world.cluster.start());
    const states = [1, 2].map(id => new RunState(world.cluster.node(id)));
    await world.run(states[0]!.open(roster => roster, NEVER));
    const claim = (node: number, epoch: number, cluster = 1) =>
      world.run(PageWriter.claim(states[node - 1]!, { cluster, epoch }, NEVER));
    return {
      world,
      claim,
      states,
      stored: (node: number) => world.storedAt(world.machines[node - 1]!),
    };
  }

  test('rule 1: a claim refuses the batches and the claims of earlier epochs', async () => {
    const { world, claim, stored } = await opened();
    const earlier = await claim(1, 10);
    await world.run(earlier.write(batch([1, 5, 1])));
    await claim(2, 11);
    await expect(world.run(earlier.write(batch([1, 6, 1])))).rejects.toThrow(Deposed);
    await expect(claim(1, 10)).rejects.toThrow(Deposed);
    expect(stored(2)).toEqual([5]);
    // The tokens of a restored cluster may be lower.
    await claim(2, 3, 2);
  });

  test('the rows of an unfinished batch never count, and replaced rows are deleted', async () => {
    const { world, claim, stored } = await opened();
    const first = await claim(1, 10);
    await world.run(first.write(batch([1, 1], [2, 2], [3, 3, 3])));
    await world.run(first.write(batch([1, 11], [2, 12])));
    expect(stored(1)).toEqual([1, 2, 3]);
    const second = await claim(2, 11);
    await world.run(second.write(batch([3, 23, 3])));
    expect(stored(2)).toEqual([1, 2, 23]);
    await world.run(second.write(batch([2, 32], [2, 42, 2])));
    while (!second.isTidy) await world.run(second.tidy());
    expect([stored(2), world.rowsAt(world.machines[1]!)]).toEqual([[1, 42], 2]);
  });

  test('rule 9: a batch is retried through a change of leader', async () => {
    const { world, claim, stored } = await opened();
    const leader = await world.run(world.cluster.leader());
    const id = leader.id === 1 ? 2 : 1;
    const writer = await claim(id, 10);
    world.isolate(world.machines[leader.id - 1]!, true);
    world.isolate(world.machines[id - 1]!, true);
    const written = writer.write(batch([1, 5, 1]));
    await world.clock.advance(30_000);
    world.heal();
    await world.run(written);
    expect([stored(id), writer.pointer.batch]).toEqual([[5], 1]);
  });

  test.each([
    ['CREATE TABLE users (name)', 'uses Kontiki as a library'],
    ['CREATE TABLE kontiki_run_pointer AS SELECT 2 AS format', 'Use the newer release'],
  ])('a state with %s ends the launcher', async (sql, text) => {
    await using world = new VirtualLaunchers(1, 1);
    await world.run(world.cluster.start());
    await world.run(database(world.cluster).exec(sql));
    await world.startAll();
    await expect(world.run(launcherOf(world.machines[0]!).failed)).rejects.toThrow(text);
    expect(world.starts).toEqual([]);
  });
});

describe('an epoch', () => {
  test('rules 3 and 4: a start that is not ready in time leaves no trace, and another node tries', async () => {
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

  test('a write without a request is replicated', async () => {
    await using world = await serving();
    applicationOf(world.active!).add();
    await world.clock.advance(200);
    expect(world.storedAt(world.standbys[0]!)[0]).toBe(2);
  });

  test('rule 9: it ends after 30 s of failed probes, in which the application was not suspended', async () => {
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
  ])('rule 9: %s shows that the application is alive', async (_, alive, dead) => {
    await using world = await serving(1);
    const application = Object.assign(applicationOf(world.active!), alive, { probes: 0 });
    await world.clock.advance(90_000);
    expect([application.isRunning, application.probes]).toEqual([true, 9]);
    Object.assign(application, dead);
    await world.clock.advance(25_000);
    expect(application.isRunning).toBe(true);
    await world.until(() => !application.isRunning, 20_000);
  });

  test('rule 3: only 2xx ends a start, and an application that answers is asked ever less often', async () => {
    await using world = await started(1);
    await world.until(() => world.starts.length > 0, 10_000);
    const application = Object.assign(applicationOf(world.machines[0]!), { status: 404 });
    await world.clock.advance(START_MS - 1000);
    expect(launcherOf(world.machines[0]!).route).toBeNull();
    expect(application.probes).toBeLessThan(30);
    Object.assign(application, { status: null });
    await world.until(() => launcherOf(world.machines[0]!).route !== null, 2000);
    expect(world.starts).toHaveLength(1);
  });

  test.each([
    ['holds back', 'undefined', false],
    ['would let pass, if it skipped the confirmation,', '1', true],
  ])('the gate of a deposed node %s a stale read', async (_, answer, isPlanted) => {
    if (isPlanted) vi.spyOn(Gate.prototype, 'arrive').mockReturnValue(-1);
    await using world = await serving();
    const first = world.active!;
    const successor = () =>
      world.machines.find(one => one !== first && launcherOf(one).route?.gate);
    // A closed connection lets the others take over while the first node's lease still runs.
    world.isolate(first, false);
    await world.until(successor);
    expect(await world.run(world.call(successor()!, 'add'))).toBe(2);
    expect(launcherOf(first).route?.gate).toBeDefined();
    expect(`${await world.run(world.call(first, 'get'))}`).toBe(answer);
    const { verdict } = checkLinearizable(world.history, counterModel());
    expect(verdict).toBe(isPlanted ? 'illegal' : 'legal');
  });

  test('rule 9: the gate of a lost election never opens again', async () => {
    await using world = await serving();
    const first = world.active!;
    const { gate } = launcherOf(first).route!;
    world.isolate(first, true);
    const waiting = world.call(first, 'get');
    await world.until(() => !applicationOf(first).isRunning, 6000);
    world.heal();
    expect(await world.run(waiting)).toBeUndefined();
    await world.serving();
    await expect(gate!.pass()).rejects.toThrow(Deposed);
  });

  test('rule 9: a sole member keeps its epoch through a pause, also with a failed probe', async () => {
    await using world = await serving(1);
    const application = Object.assign(applicationOf(world.active!), { isHung: true, probes: 0 });
    await world.until(() => application.probes > 0);
    world.clock.skip(60_000);
    await world.clock.advance(1000);
    application.isHung = false;
    await world.clock.advance(11_000);
    expect([await counterOf(world), world.starts.length]).toEqual([1, 1]);
  });

  test.each([
    [1000, 2],
    [4000, 1],
  ])(
    'rule 9: with an election timeout of %i ms, a pause of 7 s leads to %i starts',
    async (electionMs, starts) => {
      await using world = await started(3, all => (all.electionMs = electionMs));
      await world.serving();
      world.clock.skip(7000);
      await world.clock.advance(2000);
      expect(world.starts).toHaveLength(starts);
    },
  );

  test('rule 18: an application that must restart ends in order, and has not failed', async () => {
    await using world = await serving(1);
    Object.assign(applicationOf(world.active!), { mustRestart: true, lastWrites: 1 });
    await world.until(() => world.starts.length === 2, 3000);
    expect([await counterOf(world), launcherOf(world.active!).status.lastFailure]).toEqual([
      2,
      null,
    ]);
  });

  test('rule 10: the leadership follows the application, which an election does not restart', async () => {
    await using world = await serving();
    const node = world.cluster.node(world.active!.id);
    await world.until(() => node.isLeader, 3000);
    await world.run(node.transferLeadership(world.standbys[0]!.id));
    await world.until(() => node.isLeader, 4000);
    expect(world.starts).toHaveLength(1);
  });

  test('rule 11: a stop waits for requests but not for streams, and replicates the last writes', async () => {
    await using world = await serving();
    const first = world.active!;
    const application = Object.assign(applicationOf(first), { lastWrites: 2 });
    const { requests } = launcherOf(first).route as LocalRoute;
    const events: string[] = [];
    const [request, stream] = [false, true].map(isEndless => ({
      isEndless,
      cut: () => events.push('cut'),
    }));
    requests.all.add(request!).add(stream!);
    const stopped = launcherOf(first).stop();
    await world.clock.advance(2000);
    expect([application.isRunning, launcherOf(first).isReady, events]).toEqual([true, false, []]);
    requests.delete(request!);
    await world.run(stopped, 400);
    expect(events).toContain('cut');
    expect(await counterOf(world)).toBe(3);
  });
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

  test('a restarted node does not wait for the request of its earlier process', async () => {
    await using world = await serving(1);
    await world.kill(world.machines[0]!);
    await world.startAll();
    await world.until(() => {
      expect(launcherOf(world.machines[0]!).status.active).toBeNull();
      return world.starts.length === 2;
    }, 2500);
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
    'rule 13: a rolling deploy from node %i on starts the application at most twice',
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

  test('rule 13: the verdict counts only the nodes whose release may run', async () => {
    await using world = await serving();
    const [first, second] = world.standbys as [Machine, Machine];
    const verdict = async () => {
      await world.clock.advance(3000);
      const { health, canLose, problems } = world.cluster.node(first.id).inspector.clusterReport();
      return [health, canLose, problems.map(({ name, detail }) => `${name} ${detail}`)];
    };
    await world.deploy(first, 'v2');
    expect(await verdict()).toEqual([
      'degraded',
      0,
      [
        expect.stringMatching(
          /^ROLLOUT_UNFINISHED .* Restart the other nodes with the release "v2"/,
        ),
      ],
    ]);
    await world.deploy(second, 'v2');
    expect(await verdict()).toEqual(['healthy', 1, []]);
  });

  test('rule 13: a failed release stays unready and stops trying, until its node restarts', async () => {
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

  test('rule 13: the previous release neither takes over when it restarts, nor succeeds while the last one can', async () => {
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
    'rule 13: the last release takes over again after %s, unless it was rolled back',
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

  test('rule 14: a new cluster hears every member, and replicates the file before any start', async () => {
    await using world = await started(3, all => {
      all.machines[2]!.disk.putUsersFile([41, 1, 2, 3, 4, 5], all);
      for (const machine of all.machines) machine.release = 'broken';
    });
    await world.until(() => world.starts.length > 0);
    expect(world.starts[0]!.node).toBe(3);
    expect(world.storedAt(world.machines[0]!)).toEqual([41, 1, 2, 3, 4, 5]);
    expect([...world.machines[2]!.disk.moved.keys()]).toContain('original-0');
  });

  test('rule 14: what a stopped member has said earlier does not count', async () => {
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

  test('rule 17: a launcher that stops without a quorum removes the folder at its path', async () => {
    await using world = await serving();
    const machine = world.standbys[0]!;
    for (const one of world.machines) await world.kill(one);
    await world.start(machine);
    expect(machine.disk.isBlocked).toBe(true);
    await world.stop(machine);
    expect(machine.disk.isBlocked).toBe(false);
  });

  test('rule 14: different files make it wait until one is left', async () => {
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

  test('rule 14: a folder of an earlier cluster makes it wait, with or without a copy', async () => {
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
    const [first, standby] = [world.active!, world.standbys[0]!];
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
