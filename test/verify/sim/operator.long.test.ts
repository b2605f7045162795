// Situations that do not heal by themselves. In each, the simulated operator has to reach a healthy cluster by the advice.

import { expect, test } from 'vitest';
import { utf8Of } from '../../../src/core/base/utf8.ts';
import { emptyPutRequest } from '../../../src/etcd/api/kv-codec.ts';
import { calls } from '../../../src/etcd/client/rpc/calls.ts';
import { removeAndAdd } from '../../../src/verify/sim/server/operator/commands.ts';
import { Operator } from '../../../src/verify/sim/server/operator/operator.ts';
import { healthProblem } from '../../../src/verify/sim/server/oracles/health.ts';
import type { Pod } from '../../../src/verify/sim/server/platform/pod.ts';
import { runScaleDownHook } from '../../../src/verify/sim/server/platform/scale-down-hook.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { BACKUPS, serverScenario } from './server-scenario.ts';

type Scene = Parameters<Parameters<typeof serverScenario>[1]>[0];

async function expectHealedBy(action: string, { main, pass, context }: Scene): Promise<void> {
  const operator = new Operator(
    main,
    () => {},
    action === 'recoverCommand' ? 'recoverFromThis' : action,
  );
  while (healthProblem(main) !== null && operator.idleMs < 60_000) {
    await operator.attend();
    await pass(1000);
  }
  expect(healthProblem(main)).toBeNull();
  expect(Object.keys(context.judge.marks)).toContain(`operator.${action}`);
}

function mount(pod: Pod, volume = pod.emptyVolume()): void {
  pod.kill();
  pod.volume = volume;
  pod.values = null;
}

/** Grows a cluster of one, and then puts its first volume back. */
async function rollBackAfterGrowth(
  replicas: number,
  { main, context, healthy, pass }: Scene,
  meanwhile = async () => {},
) {
  const first = main.slots[0]!;
  const old = first.volume.clone();
  main.resize(replicas);
  await healthy();
  for (const { node } of main.pods) context.network.cut(first.node, node);
  mount(first, old);
  await pass(8000);
  await meanwhile();
  context.network.healAll();
}

test('the old volume of a grown cluster stops as diverged when the leader reaches it', () =>
  serverScenario({ nodes: 1, backup: null }, async scene => {
    await rollBackAfterGrowth(3, scene);
    await scene.until(() => scene.main.slots[0]!.failure?.message.includes('HISTORY_DIVERGED'));
    await expectHealedBy('recoverCommand', scene);
  }));

test('both sides of a fork under one cluster id raise an alarm, and the smaller one is not ready', () =>
  serverScenario({ nodes: 1, backup: null }, async scene => {
    const { main, until } = scene;
    // With configurations at one index, the old side refuses the others as removed, so no append reaches it.
    await rollBackAfterGrowth(3, scene, async () => {
      const [old, grown] = main.pods.map(pod => pod.member!.membership);
      const { id, address } = old!.members.list()[0]!;
      while (old!.newestVersion().index < grown!.newestVersion().index)
        await old!.members.move(id, address);
    });
    await until(() =>
      main.pods.every(({ member }) => member?.membership.alarms[0]?.code === 'membersElsewhere'),
    );
    await until(() => main.pods.every(pod => pod.isReady === pod.ordinal > 0));
    await expectHealedBy('mergeClusters', scene);
  }));

test('members that the old side of a fork refuses as removed stop as diverged, and keep their data', () =>
  serverScenario({ nodes: 1, backup: null }, async scene => {
    const { main, until } = scene;
    await rollBackAfterGrowth(3, scene, async () => {
      const [old, grown] = main.pods.map(pod => pod.member!.membership);
      const { id, address } = old!.members.list()[0]!;
      while (old!.newestVersion().index <= grown!.newestVersion().index)
        await old!.members.move(id, address);
    });
    for (const pod of main.slots.slice(1, 3))
      await until(() => pod.failure?.message.includes('HISTORY_DIVERGED'));
    await expectHealedBy('moveDivergedData', scene);
  }));

test('a member that was removed before the others were rolled back does not join them', () =>
  serverScenario({ backup: null }, async scene => {
    const { main, until, healthy } = scene;
    const old = main.pods.map(({ volume }) => volume.clone());
    const removed = main.slots[2]!;
    for (const key of ['a', 'b', 'c']) {
      await main.leader!.root!.call(calls.put, { ...emptyPutRequest(), key: utf8Of(key) });
      await scene.pass(500);
    }
    await runScaleDownHook(main, 2);
    await until(() => removed.member === null);
    main.resize(2);
    await healthy();
    for (const ordinal of [0, 1]) mount(main.slots[ordinal]!, old[ordinal]);
    await until(() => main.leader);
    main.resize(3);
    await until(() => removed.failure?.message.match(/HISTORY_DIVERGED.*also removed/));
    // As after a crash that interrupted the marking.
    const { files } = removed.volume;
    files.writeFileSync('/kontiki/member/condemned', 'this node was removed from its cluster');
    await until(() => !files.existsSync('/kontiki/member/condemned'));
    await expectHealedBy('recoverCommand', scene);
  }));

test('a member without a log is not repaired if its database has writes that the others lost', () =>
  serverScenario({ backup: null }, async scene => {
    const { main, until } = scene;
    const [ahead, ...others] = main.pods as [Pod, Pod, Pod];
    const old = others.map(({ volume }) => volume.clone());
    for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) {
      await main.leader!.root!.call(calls.put, { ...emptyPutRequest(), key: utf8Of(key) });
      await scene.pass(2000);
    }
    ahead.kill();
    ahead.volume.files.rmSync('/kontiki/member/log');
    for (const [i, pod] of others.entries()) mount(pod, old[i]);
    await until(() => ahead.failure?.message.match(/HISTORY_DIVERGED.*also damaged/));
    await expectHealedBy('moveDivergedData', scene);
  }));

test('a fork raises the alarm when only the side with the old volumes has a leader', () =>
  serverScenario({ backup: null }, async scene => {
    const { main, until, healthy } = scene;
    const old = main.pods.map(({ volume }) => volume.clone());
    await runScaleDownHook(main, 1);
    main.resize(1);
    await healthy();
    main.resize(3);
    await healthy();
    main.slots[0]!.kill();
    for (const ordinal of [1, 2]) mount(main.slots[ordinal]!, old[ordinal]);
    await until(() =>
      main.pods.every(({ member }) => member?.membership.alarms[0]?.code === 'membersElsewhere'),
    );
    await expectHealedBy('mergeClusters', scene);
  }));

test('a member that its rolled-back cluster does not list joins again', () =>
  serverScenario({ nodes: 1, backup: null }, async scene => {
    await rollBackAfterGrowth(2, scene);
    await expectHealedBy('moveUnlistedData', scene);
  }));

test('a removed member takes part in the restore after the others have lost their data', () =>
  serverScenario({ nodes: 2 }, async scene => {
    const { main, until } = scene;
    await runScaleDownHook(main, 1);
    await until(() => main.slots[1]!.member === null);
    mount(main.slots[0]!);
    await expectHealedBy('startAsInitial', scene);
  }));

test('members whose chosen backup is gone start without that choice', () =>
  serverScenario({ nodes: 1, backup: null }, async scene => {
    scene.main.configure({ backup: { ...BACKUPS, choices: { restoreFrom: 'gone.db' } } });
    mount(scene.main.slots[0]!);
    await expectHealedBy('unsetRestoreFrom', scene);
  }));

test('members that may neither restore nor start empty name the setting that prevents the restore', () =>
  serverScenario({ nodes: 1, backup: { ...BACKUPS, restores: false } }, async scene => {
    const pod = scene.main.slots[0]!;
    scene.main.configure({ refuseEmptyCluster: true });
    mount(pod);
    await scene.until(() =>
      pod.member?.membership.waitsFor?.includes('without --auto-restore=false'),
    );
    await expectHealedBy('supplyData', scene);
  }));

test('the kept volume of a removed member joins a later cluster with another token', () =>
  serverScenario({ nodes: 2, backup: null }, async scene => {
    const { main, until, healthy } = scene;
    await runScaleDownHook(main, 1);
    await until(() => main.slots[1]!.member === null);
    main.resize(1);
    main.values = { ...main.values, bootstrapOnce: false };
    main.configure({ initialClusterToken: 'another' });
    mount(main.slots[0]!);
    await healthy();
    main.resize(2);
    await expectHealedBy('rejoinEmpty', scene);
  }));

test('a damaged member is repaired although the others hold an election every few seconds', () =>
  serverScenario({ autoRepair: false, backup: null }, async scene => {
    const { main, context, pass, until } = scene;
    const [damaged, one, other] = main.pods as [Pod, Pod, Pod];
    const operator = new Operator(main, () => {});
    damaged.kill();
    damaged.volume.files.rmSync('/kontiki/member/log');
    for (let election = 0; election < 6 && !damaged.config.autoRepair; election++) {
      context.network.cut(one.node, other.node);
      await until(() => main.leader === undefined);
      await operator.attend();
      context.network.healAll();
      await until(() => main.leader);
      await pass(2000);
      await operator.attend();
    }
    expect(Object.keys(context.judge.marks)).toContain('operator.autoRepair');
    await scene.healthy();
  }));

test('a leader that missed the commit of its own removal is added again, and told to start empty', () =>
  serverScenario({ autoMembers: false, backup: null }, async scene => {
    const { main, context, pass, until } = scene;
    const leader = main.leader!;
    const [silent, next] = main.pods.filter(pod => pod !== leader) as [Pod, Pod];
    context.network.cut(leader.node, silent.node);
    const { members, driver } = leader.member!;
    void leader.root!.call(calls.memberRemove, { id: members.shownId(driver.leader) });
    await pass(300);
    context.network.cut(leader.node, next.node);
    await until(() => main.leader === next);
    await pass(10_000);
    context.network.healAll();
    await expectHealedBy('moveUnlistedData', scene);
  }));

test('the volume of a member that was replaced under another id is moved away', () =>
  serverScenario({ backup: null }, async scene => {
    const { main, healthy } = scene;
    const pod = main.pods.find(one => one !== main.leader)!;
    const old = pod.volume.clone();
    const { id } = pod.member!;
    await removeAndAdd({ deployment: main, pod, pods: [pod], random: new Prng(1) });
    await healthy();
    expect(pod.member!.id).not.toBe(id);
    mount(pod, old);
    await expectHealedBy('moveIgnoredData', scene);
  }));
