// The rules of src/library/run/README.md that the launcher decides, in virtual time. rules.long.test.ts has the slower cases.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { KontikiNode } from '../../../src/library/node/runtime/node.ts';
import { Gate } from '../../../src/library/run/launcher/gate.ts';
import type { LocalRoute } from '../../../src/library/run/launcher/route.ts';
import { Deposed, PageWriter, type Part } from '../../../src/library/run/state/page-writer.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import { database } from '../../../src/library/sqlite/index.ts';
import { checkLinearizable, counterModel } from '../../../src/verify/check/index.ts';
import { applicationOf, counterOf, launcherOf, serving, started } from './scenes.ts';
import { type Machine, START_MS, VirtualLaunchers } from './virtual-launchers.ts';

const NEVER = new AbortController().signal;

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

  test('rule epoch-token: a claim refuses the batches and the claims of earlier epochs', async () => {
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

  test('rule epoch-end: a batch is retried through a change of leader', async () => {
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
    ['CREATE TABLE kontiki_run_pointer AS SELECT 3 AS format', 'Use the newer release'],
  ])('a state with %s ends the launcher', async (sql, text) => {
    await using world = new VirtualLaunchers(1, 1);
    await world.run(world.cluster.start());
    await world.run(database(world.cluster).exec(sql));
    await world.startAll();
    await expect(world.run(launcherOf(world.machines[0]!).failed)).rejects.toThrow(text);
    expect(world.starts).toEqual([]);
  });
});

test('rule data-kind: in a new cluster, the launcher with the other flag than the first data is refused, and never ready', async () => {
  await using world = new VirtualLaunchers(1);
  const [first, , last] = world.machines as [Machine, Machine, Machine];
  first.disk.putUsersFile([1], world);
  last.disk.hasDir = true;
  await world.startAll();
  const launcher = launcherOf(last);
  const readiness = new Set<boolean>();
  launcher.onTick = () => void readiness.add(launcher.isReady);
  await expect(world.run(launcher.failed)).rejects.toThrow('Start this node with --file-only');
  expect(await world.serving()).toBe(first);
  await world.clock.advance(1000);
  expect([...readiness]).toEqual([false]);
  expect(launcherOf(first).status).toMatchObject({
    runsOn: [1, 2],
    runsOnStep: expect.stringContaining('with --file-only'),
  });
});

describe('an epoch', () => {
  test('a write without a request is replicated', async () => {
    await using world = await serving();
    applicationOf(world.active!).add();
    await world.clock.advance(200);
    expect(world.storedAt(world.standbys[0]!)[0]).toBe(2);
  });

  test('rule ready-check: only 2xx ends a start, and an application that answers is asked ever less often', async () => {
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

  test('rule epoch-end: the gate of a lost election never opens again', async () => {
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

  test('rule epoch-end: a sole member keeps its epoch through a pause, also with a failed probe', async () => {
    await using world = await serving(1);
    const application = Object.assign(applicationOf(world.active!), { isHung: true, probes: 0 });
    await world.until(() => application.probes > 0);
    world.clock.skip(60_000);
    await world.clock.advance(1000);
    application.isHung = false;
    await world.clock.advance(11_000);
    expect([await counterOf(world), world.starts.length]).toEqual([1, 1]);
  });

  test('rule lost-locks: an application that must restart ends in order, and has not failed', async () => {
    await using world = await serving(1);
    Object.assign(applicationOf(world.active!), { mustRestart: true, lastWrites: 1 });
    await world.until(() => world.starts.length === 2, 3000);
    expect([await counterOf(world), launcherOf(world.active!).status.lastFailure]).toEqual([
      2,
      null,
    ]);
  });

  test('rule epoch-end: a file that can no longer be followed ends the epoch', async () => {
    await using world = await serving(1);
    applicationOf(world.active!).isOverwritten = true;
    expect(await world.run(world.call(world.active!, 'add'))).toBeUndefined();
    expect([await counterOf(world), world.starts.length]).toEqual([1, 2]);
  });

  test('rules first-batch and single-node: a failed start changes nothing, and a sole member then leaves the whole file', async () => {
    await using world = await serving(1);
    const machine = world.active!;
    await world.deploy(machine, 'broken');
    await world.until(() => launcherOf(machine).status.lastFailure);
    await world.stop(machine);
    expect([machine.disk.file?.image[0], machine.disk.isBlocked]).toEqual([1, false]);
    expect(machine.disk.record.leftAt?.batch).toBe(machine.disk.reached);
  });

  test('rule epoch-end: an application that hangs is killed', async () => {
    await using world = await serving(1);
    const application = Object.assign(applicationOf(world.active!), { isHung: true });
    await world.clock.advance(41_000);
    expect(application.isRunning).toBe(false);
  });

  test('rule local-leader: the leadership follows the application, which an election does not restart', async () => {
    await using world = await serving();
    const node = world.cluster.node(world.active!.id);
    await world.until(() => node.isLeader, 3000);
    await world.run(node.transferLeadership(world.standbys[0]!.id));
    await world.until(() => node.isLeader, 4000);
    expect(world.starts).toHaveLength(1);
  });

  test('rule orderly-stop: a stop waits for requests but not for streams, and replicates the last writes', async () => {
    await using world = await serving();
    const first = world.active!;
    const application = Object.assign(applicationOf(first), { lastWrites: 2 });
    const { requests } = launcherOf(first).route as LocalRoute;
    const events: string[] = [];
    const [request, stream] = [false, true].map(isEndless => ({
      isEndless,
      cut: () => events.push('cut'),
    }));
    for (const one of [request!, stream!]) requests.all.add(one);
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
  test('a restarted node does not wait for the request of its earlier process', async () => {
    await using world = await serving(1);
    await world.kill(world.machines[0]!);
    await world.startAll();
    await world.until(() => {
      expect(launcherOf(world.machines[0]!).status.active).toBeNull();
      return world.starts.length === 2;
    }, 2500);
  });

  test('rule new-release: the verdict counts only the nodes whose release may run', async () => {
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
          /^ROLLOUT_UNFINISHED .* If the release "v2" works, restart the other nodes/,
        ),
      ],
    ]);
    await world.deploy(second, 'v2');
    expect(await verdict()).toEqual(['healthy', 1, [expect.stringMatching(/^ROLLOUT_UNFINISHED/)]]);
  });
});

describe("the user's file", () => {
  test('rule first-data: a new cluster hears every member, and replicates the file before any start', async () => {
    await using world = await started(3, all => {
      all.machines[2]!.disk.putUsersFile([41, 1, 2, 3, 4, 5], all);
      for (const machine of all.machines) machine.release = 'broken';
    });
    await world.until(() => world.starts.length > 0);
    expect(world.starts[0]!.node).toBe(3);
    expect(world.storedAt(world.machines[0]!)).toEqual([41, 1, 2, 3, 4, 5]);
    expect([...world.machines[2]!.disk.moved.keys()]).toContain('original-0');
  });

  test('rule same-path: a new cluster waits for the same path on all machines, and an existing one reports another', async () => {
    await using world = await started(3, ({ machines }) => {
      for (const machine of machines)
        machine.place = { machine: `${machine.id}`, path: machine.id === 3 ? '/srv' : '/data' };
    });
    const last = world.machines[2]!;
    const moveTo = async (path: string) => {
      last.place = { machine: '3', path };
      await world.deploy(last, last.release);
    };
    await world.until(() => launcherOf(last).status.waitsFor?.includes('the same path'));
    await world.clock.advance(1000);
    expect([world.starts, launcherOf(last).isReady]).toEqual([[], false]);
    await moveTo('/data');
    await world.serving();
    expect(launcherOf(world.active!).problems).toEqual([]);
    await moveTo('/srv');
    await world.until(() => world.active && launcherOf(last).isReady);
    await world.clock.advance(200);
    expect(launcherOf(world.active!).problems).toEqual([
      { name: 'FOLDER_PATHS_DIFFER', detail: expect.stringContaining('has /srv') },
    ]);
  });

  test('rule same-path: the roster gets the places only with cluster format 14', async () => {
    const format = vi.spyOn(KontikiNode.prototype, 'clusterFormat', 'get').mockReturnValue(13);
    onTestFinished(() => format.mockRestore());
    const place = { machine: 'a', path: '/data' };
    await using world = await started(1, ({ machines }) => {
      machines[0]!.place = place;
    });
    const state = new RunState(world.cluster.node((await world.serving()).id));
    expect(state.roster.launchers[1]).not.toHaveProperty('place');
    format.mockRestore();
    await world.clock.advance(200);
    expect(state.roster.launchers[1]).toHaveProperty('place', place);
  });

  test('rule set-aside: a file that is ahead of its node is set aside, and reported', async () => {
    await using world = await serving(1);
    const machine = world.active!;
    await world.kill(machine);
    machine.disk.reached += 1;
    await world.start(machine);
    await world.serving();
    expect(launcherOf(machine).problems.map(({ name }) => name)).toEqual(['FILE_SET_ASIDE']);
  });

  test('rule placeholder: a launcher that stops without a quorum removes the folder at its path', async () => {
    await using world = await serving();
    const machine = world.standbys[0]!;
    for (const one of world.machines) await world.kill(one);
    await world.start(machine);
    expect(machine.disk.isBlocked).toBe(true);
    await world.stop(machine);
    expect(machine.disk.isBlocked).toBe(false);
  });
});
