// The operator's view of launchers in virtual time: the report, the metrics and the log, and a move of the application.

import { describe, expect, test } from 'vitest';
import { openMetrics } from '../../../src/library/entry/index.ts';
import { RunState } from '../../../src/library/run/state/run-state.ts';
import { applicationOf, counterOf, healthOf, launcherOf, serving } from './scenes.ts';
import type { Machine, VirtualLaunchers } from './virtual-launchers.ts';

/** As the console gets it, which first asks the peers. */
async function reportOf(world: VirtualLaunchers, { id }: Machine) {
  const { inspector } = world.cluster.node(id);
  await world.clock.advance(500);
  inspector.statuses();
  await world.clock.advance(100);
  const report = inspector.clusterReport();
  return { ...report, application: report.application! };
}

const nameOf = ({ id }: Machine) => `node ${id}`;
const metricsOf = (world: VirtualLaunchers, { id }: Machine) => openMetrics(world.cluster.node(id));
const logged = (world: VirtualLaunchers, text: string) =>
  world.log.filter(line => line.includes(text));

async function failedRollout(world: VirtualLaunchers, machine: Machine, release: string) {
  await world.deploy(machine, release);
  await world.until(() => launcherOf(machine).status.lastFailure?.release === release);
  return world.serving();
}

describe('the status', { timeout: 60_000 }, () => {
  test('a node whose epoch has ended without a quorum serves again at once, and not before', async () => {
    await using world = await serving();
    const active = world.active!;
    const [one, two] = world.standbys as [Machine, Machine];
    await world.kill(one);
    await world.kill(two);
    await world.clock.advance(20_000);
    expect(launcherOf(active).status.active).toBe(null);
    await world.start(one);
    await world.until(() => world.cluster.node(active.id).leader !== 0);
    await world.serving(2500);
  });

  test('is not healthy while the application keeps crashing', async () => {
    await using world = await serving();
    await world.clock.advance(31_000);
    const names = () =>
      world.machines.flatMap(one => launcherOf(one).problems.map(({ name }) => name));
    for (let i = 0; i < 4; i++) {
      applicationOf(world.active!).crash(1);
      await world.clock.advance(200);
      await world.serving();
    }
    expect(names()).toContain('APPLICATION_CRASHING');
    await world.clock.advance(31_000);
    expect(names()).toEqual([]);
  });

  test('advises only to go back while a new release keeps crashing', async () => {
    await using world = await serving();
    const [machine, watcher] = world.standbys as [Machine, Machine];
    await world.deploy(machine, 'v2');
    await world.until(() => world.active === machine);
    for (let crashes = 0; crashes < 7; crashes++) {
      applicationOf(machine).crash(1);
      for (let servedMs = 0; servedMs < 4000; servedMs += world.active === machine ? 600 : 0) {
        const names = (await reportOf(world, watcher)).problems.map(({ name }) => name);
        expect(names.filter(name => name !== 'APPLICATION_DOWN')).toEqual(['RELEASE_FAILED']);
      }
    }
  });

  test.each(['hangs', 'answers 500'])('is impaired while the application %s', async how => {
    await using world = await serving();
    const active = world.active!;
    const watcher = world.standbys[0]!;
    Object.assign(applicationOf(active), how === 'hangs' ? { isHung: true } : { status: 500 });
    await world.clock.advance(22_000);
    const problems = [{ name: 'APPLICATION_HANGING' }];
    expect(await reportOf(world, watcher)).toMatchObject({ state: 'impaired', problems });
    expect(world.machines.map(one => launcherOf(one).isReady)).toEqual([true, true, true]);
    Object.assign(applicationOf(active), { isHung: false, status: null });
    await world.clock.advance(17_000);
    expect((await reportOf(world, watcher)).problems).toEqual([]);
  });

  test('names no active node once that node and a standby are killed', async () => {
    await using world = await serving();
    const active = world.active!;
    const [standby, last] = world.standbys as [Machine, Machine];
    const before = (await reportOf(world, last)).application;
    expect(before).toMatchObject({ active: nameOf(active), since: expect.any(Number) });
    expect(before.nodes.map(({ role }) => role).sort()).toEqual(['active', 'standby', 'standby']);
    expect(before.nodes[0]).toMatchObject({ release: 'v1', isReady: true, freeBytes: 2 ** 30 });
    await world.kill(standby);
    await world.kill(active);
    await world.clock.advance(3000);
    const { application, problems } = await reportOf(world, last);
    expect(application).toMatchObject({ active: null, since: null, start: null });
    expect(application.nodes.filter(({ role }) => role === 'unreachable')).toHaveLength(2);
    expect(problems.map(({ name }) => name)).toContain('APPLICATION_DOWN');
    expect(launcherOf(last).report.active).toBeNull();
    expect(metricsOf(world, last)).toMatch(/^kontiki_application_serving\{.*active="",.*\} 0$/m);
  });

  test("keeps a release's reason and output through a crash of another, and through its rollback", async () => {
    await using world = await serving();
    const machine = world.standbys[0]!;
    await failedRollout(world, machine, 'broken');
    for (const code of [7, 8]) {
      applicationOf(await world.serving()).crash(code);
      await world.until(() => launcherOf(machine).status.lastFailure?.exitCode === code);
    }
    await world.clock.advance(11_000);
    const broken = { release: 'broken', count: 1, hasServed: false, output: ['output of broken'] };
    const expected = [
      { release: 'v1', exitCode: 8, count: 2, hasServed: true, output: ['output of v1'] },
      { ...broken, reason: 'the application has exited with code 3' },
    ];
    const { application, problems } = await reportOf(world, world.active!);
    expect(application.failures).toMatchObject(expected);
    expect(application.nodes.filter(({ unready }) => unready === 'failed')).toHaveLength(1);
    expect(problems).toMatchObject([{ detail: expect.stringContaining('code 3') }]);
    await world.deploy(machine, 'v1');
    await world.clock.advance(6000);
    expect((await reportOf(world, machine)).application.failures).toMatchObject(expected);
    const { roster } = new RunState(world.cluster.node(machine.id));
    const elsewhere = [JSON.stringify(roster), metricsOf(world, machine), ...world.log];
    expect(elsewhere.join()).not.toContain('output of');
  });

  test('names the release that starts and its answer, and the log does not repeat them', async () => {
    await using world = await serving();
    const [machine, other] = world.standbys as [Machine, Machine];
    world.startMs = 600_000;
    await world.deploy(machine, 'slow');
    await world.until(() => machine.process!.site.application);
    applicationOf(machine).status = 500;
    await world.clock.advance(120_000);
    const { application, problems } = await reportOf(world, other);
    expect(application.start).toMatchObject({
      node: expect.stringMatching(`${machine.id}$`),
      release: 'slow',
      step: 'waiting',
      answer: { status: 500 },
      output: ['output of slow'],
    });
    expect(problems[0]!.detail).toMatch(/^The release "slow" has been starting on .* 12\d s: 500/);
    expect(problems[0]!.advice).not.toContain('normal');
    expect(logged(world, 'is not ready after')).toHaveLength(2);
    applicationOf(machine).status = 503;
    await world.clock.advance(11_000);
    expect(logged(world, 'is not ready after')).toHaveLength(3);
  });

  test('has no problem after two deploys and a kill, but reports a leader that keeps failing', async () => {
    await using world = await serving();
    const seen = new Set<string>();
    const settle = async () => {
      await world.until(() => world.machines.every(one => launcherOf(one).isReady));
      await world.until(() => world.active && world.cluster.node(world.active.id).isLeader);
      await world.clock.advance(5000);
      for (const one of world.machines)
        for (const { name } of healthOf(world, one).problems) seen.add(name);
    };
    const watcher = world.standbys[0]!;
    for (const release of ['v2', 'v3'])
      for (const machine of [watcher, ...world.machines.filter(one => one !== watcher)]) {
        await world.deploy(machine, release);
        await settle();
      }
    for (let i = 0; i < 4; i++) {
      await world.run(launcherOf(watcher).transfer(world.standbys[0]!.id));
      await settle();
    }
    const killed = world.machines.find(one => one !== watcher)!;
    await world.run(launcherOf(watcher).transfer(killed.id));
    await settle();
    await world.kill(killed);
    await world.start(killed);
    await settle();
    expect([...seen]).not.toContain('LEADER_FLAPPING');

    for (let i = 0; i < 9; i++) {
      const leader = world.cluster.node(world.active!.id);
      await world.run(leader.transferLeadership(world.standbys[0]!.id));
      await settle();
    }
    const { advice } = healthOf(world, watcher).problems.find(p => p.name === 'LEADER_FLAPPING')!;
    expect(advice).toMatch(/--election-timeout/);
    expect(advice).not.toMatch(/electionMs|thread/);
  });

  test("counts only the application's writes, and names a file that is in most of them", async () => {
    await using world = await serving();
    const active = world.active!;
    const standby = world.standbys[0]!;
    await world.clock.advance(70_000);
    const idle = await reportOf(world, standby);
    expect(idle.samples.slice(-3)).toMatchObject(
      Array(3).fill({ writesPerSecond: 0, latencyMs: null }),
    );
    expect(idle.application.traffic.batches).toBe(0);

    for (let i = 0; i < 40; i++) await world.run(world.call(active, 'add'));
    active.process!.site.paths = [
      { path: 'logs/my app.log', batches: 38, bytes: 9000 },
      { path: 'a.png', batches: 2, bytes: 900_000 },
    ];
    await world.clock.advance(6000);
    const { samples, application, problems } = await reportOf(world, standby);
    expect(samples.reduce((sum, one) => sum + 5 * one.writesPerSecond, 0)).toBeGreaterThan(39);
    expect(application.traffic).toMatchObject({ batches: 40, paths: { length: 2 } });
    expect(problems).toMatchObject([
      { name: 'FILE_SLOWS_ANSWERS', detail: expect.stringContaining("--ignore 'logs/my app.log'") },
    ]);
    expect(metricsOf(world, active)).not.toContain('app.log');
  });
});

describe('rule chosen-node: a move of the application', { timeout: 60_000 }, () => {
  test('starts it once, on the chosen node, and every node logs why', async () => {
    await using world = await serving();
    for (const asked of [0, 1, 2]) {
      const from = world.active!;
      const to = world.standbys[asked % 2]!;
      const launcher = launcherOf([from, to, world.standbys.find(one => one !== to)!][asked]!);
      const before = world.starts.length;
      world.log.length = 0;
      expect(await world.run(launcher.transfer(to.id))).toBe(true);
      await world.clock.advance(6000);
      expect(world.starts.slice(before)).toMatchObject([{ node: to.id }]);
      expect([world.active, world.cluster.node(to.id).isLeader]).toEqual([to, true]);
      expect(logged(world, `because an operator moves it to ${nameOf(to)}`)).toHaveLength(3);
      expect(logged(world, 'the application serves on')).toHaveLength(3);
      expect(await world.run(launcher.transfer(to.id))).toBe(false);
    }
    expect(await counterOf(world)).toBe(1);
  });

  test('is refused, without a stop, if that node could not serve', async () => {
    await using world = await serving();
    const [first, second] = world.standbys as [Machine, Machine];
    const active = await failedRollout(world, first, 'broken');
    const last = world.standbys.find(one => one !== first)!;
    const before = world.starts.length;
    const move = async (to: Machine) => {
      await reportOf(world, active);
      return world.run(launcherOf(active).transfer(to.id));
    };
    await expect(move(first)).rejects.toThrow('does not have the serving release "v1"');
    last.process!.site.lacksRoom = 'full';
    await expect(move(last)).rejects.toThrow('has no room');
    await world.kill(last);
    await world.clock.advance(2000);
    await expect(move(last)).rejects.toThrow('does not answer');
    expect([world.starts.length, world.active, second.release]).toEqual([before, active, 'v1']);
  });

  test.each(['fails', 'is lost'])('ends if the start there %s, and is not repeated', async how => {
    await using world = await serving();
    const active = world.active!;
    const to = world.standbys[0]!;
    const moved = launcherOf(active).transfer(to.id);
    moved.catch(() => {});
    await world.until(() => to.process!.site.application);
    if (how === 'fails') applicationOf(to).crash(5);
    else world.isolate(to, true);
    await expect(world.run(moved)).rejects.toThrow(how === 'fails' ? 'code 5' : 'was lost');
    world.heal();
    await world.clock.advance(10_000);
    expect([world.active === to, world.starts.length]).toEqual([false, 3]);
  });
});
