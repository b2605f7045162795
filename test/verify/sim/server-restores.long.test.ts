// Restores that an operator repeats, undoes or makes by hand, and repairs and recoveries after a loss, on simulated servers.

import { expect, test } from 'vitest';
import { textOf } from '../../../src/core/base/bytes.ts';
import type { ServerHost } from '../../../src/etcd/server/startup/host.ts';
import { recoverData } from '../../../src/etcd/server/startup/recover.ts';
import { keptProblems } from '../../../src/verify/sim/oracles/verdict.ts';
import {
  moveDataAway,
  restart,
  runCommand,
} from '../../../src/verify/sim/server/operator/maintenance.ts';
import { restoreMember } from '../../../src/verify/sim/server/operator/restore.ts';
import { verdictsOf } from '../../../src/verify/sim/server/oracles/health.ts';
import { Ledger } from '../../../src/verify/sim/server/oracles/ledger.ts';
import { LineageOracle } from '../../../src/verify/sim/server/oracles/lineage.ts';
import { SetAsideOracle } from '../../../src/verify/sim/server/oracles/set-aside.ts';
import type { Pod } from '../../../src/verify/sim/server/platform/pod.ts';
import { BACKUPS, serverScenario } from './server-scenario.ts';

type Scene = Parameters<Parameters<typeof serverScenario>[1]>[0];

const KEPT = { backup: { ...BACKUPS, keep: 100 } };

/** Writes the value, and resolves to the name of a backup that has it. */
async function backUp({ main, until }: Scene, value: string): Promise<string> {
  const { response } = Object(await main.leader!.root!.put('day', value));
  const { cluster } = main.leader!.member!.membership;
  const find = () =>
    main.backups
      .good()
      .find(one => one.cluster === cluster && one.revision >= response.header.revision);
  await until(find);
  return find()!.name;
}

async function served({ main, healthy }: Scene): Promise<string> {
  await healthy();
  return textOf(Object(await main.leader!.root!.range('day')).response.kvs[0].value);
}

function restoreByHand({ main }: Scene, name: string): Promise<boolean> {
  return restart(main.pods, async () => {
    moveDataAway(main.pods);
    for (const pod of main.pods) {
      pod.values = main.values;
      await restoreMember(pod, name);
    }
  });
}

test('backups that are tried one after another with the same token all serve, also after a restart', () =>
  serverScenario(KEPT, async scene => {
    const { main, pass, until } = scene;
    const files = {
      Monday: await backUp(scene, 'Monday'),
      Tuesday: await backUp(scene, 'Tuesday'),
    };
    let discarded = main.pods.map(pod => pod.volume);
    for (const day of ['Tuesday', 'Monday', 'Tuesday', 'Monday', 'Tuesday'] as const) {
      await restart(main.pods, () => (discarded = main.pods.map(pod => pod.volume.clone())));
      await restoreByHand(scene, files[day]);
      expect(await served(scene)).toBe(day);
      await restart(main.pods);
      expect(await served(scene)).toBe(day);
    }
    await restart(main.pods, () => main.pods.map((pod, i) => (pod.volume = discarded[i]!)));
    await until(() => main.pods.every(pod => pod.member?.membership.waitCode === 'superseded'));
    await pass(10_000);
    expect(main.leader).toBeUndefined();
    expect(main.pods[0]!.member!.membership.waitsFor).toMatch(/\([0-9a-f]{16}, started \d{4}-/);
  }));

test('one directory of an earlier restore that starts late replaces nothing', () =>
  serverScenario(KEPT, async scene => {
    const { main, pass } = scene;
    const files = [await backUp(scene, 'Monday'), await backUp(scene, 'Tuesday')];
    const late = main.slots[2]!;
    late.holds += 1;
    await restoreByHand(scene, files[1]!);
    const unstarted = late.volume.clone();
    late.holds -= 1;
    await scene.healthy();
    await restoreByHand(scene, files[0]!);
    await scene.healthy();
    const { volume } = late;
    await restart(main.pods, () => (late.volume = unstarted));
    await pass(15_000);
    await restart(main.pods, () => (late.volume = volume));
    expect(await served(scene)).toBe('Monday');
  }));

test('members with their first token wait for a choice if a restore by hand has changed it', () =>
  serverScenario(KEPT, async scene => {
    const { main, until } = scene;
    const { initialClusterToken } = main.values.config;
    const january = await backUp(scene, 'January');
    await restart(main.pods, async () => {
      main.configure({ initialClusterToken: 'restore-1' });
      await restoreByHand(scene, january);
    });
    await scene.healthy();
    await backUp(scene, 'June');
    await restart(main.pods, () => {
      moveDataAway(main.pods);
      main.configure({ initialClusterToken });
    });
    const pod = main.pods[0]!;
    await until(() => pod.member?.membership.waitCode === 'backupUndecided');
    const listed = /(kontiki-\d[^ ]*\.db) \([^)]*made \d{4}-[^)]*another --initial-cluster-token/;
    const restoreFrom = listed.exec(pod.member!.membership.waitsFor!)![1];
    await restart(main.pods, () =>
      main.configure({ backup: { ...KEPT.backup, choices: { restoreFrom } } }),
    );
    expect(await served(scene)).toBe('June');
  }));

test('ids keep their sixteen digits through restores', () =>
  serverScenario(KEPT, async scene => {
    const { main } = scene;
    await backUp(scene, 'Monday');
    for (let round = 0; round < 12; round++) {
      await restart(main.pods, () => moveDataAway(main.pods));
      await scene.healthy();
      expect(main.pods.map(pod => pod.member!.members.hasWideIds)).toEqual([true, true, true]);
    }
    const records = main.backups.volume.files.readdirSync('/').filter(name => /lineage/.test(name));
    expect(records).toHaveLength(12);
    for (const name of records) expect(name).toMatch(/^\.lineage-[0-9a-f]{16}\.json$/);
  }));

test.each([2, 3])('no revision is used twice after recoveries of %i members and a restore', nodes =>
  serverScenario({ ...KEPT, nodes }, async scene => {
    const { main, healthy } = scene;
    const pod = main.pods[0]!;
    let highest = 0;
    const write = async () => {
      await healthy();
      const { response } = Object(await main.leader!.root!.put('day', 'Tuesday'));
      expect(response.header.revision).toBeGreaterThan(highest);
      highest = response.header.revision;
    };
    await backUp(scene, 'Monday');
    let copy = pod.volume;
    await restart(main.pods, () => (copy = pod.volume.clone()));
    for (let round = 0; round < 2; round++) {
      await write();
      await restart(main.pods, async () => {
        moveDataAway(main.pods);
        pod.volume = copy.clone();
        const settings = { proof: pod.config.memberProof, acceptSecondCluster: false };
        const recover = (host: ServerHost) =>
          recoverData(host, pod.config.dataDir, settings, loss => loss.salvage === undefined);
        expect(await runCommand(pod, recover)).toBeNull();
        expect(pod.volume.files.readdirSync('/kontiki/member').join()).not.toContain('salvaged');
      });
      expect(await served(scene)).toBe('Monday');
    }
    await write();
    await backUp(scene, 'Wednesday');
    await write();
    await restart(main.pods, () => {
      moveDataAway(main.pods);
      const restoreFrom = main.backups.good()[0]!.name;
      main.configure({ backup: { ...KEPT.backup, choices: { restoreFrom } } });
    });
    await write();
  }),
);

test('a member whose damage hides a fork reports the only copy of its writes', () =>
  serverScenario({ backup: null }, async ({ platform, main, context, healthy, until }) => {
    const ledger = new Ledger(platform, new LineageOracle(platform, () => {}));
    const oracle = new SetAsideOracle(main, ledger);
    platform.onOpened = ({ member }) => oracle.observe(member);
    const [newer, ...others] = main.pods as [Pod, ...Pod[]];
    const copies = others.map(({ volume }) => volume.clone());
    for (let i = 0; i < 10; i++) expect(await ledger.write(newer)).toBe(true);
    await restart(main.pods, () => {
      newer.holds += 1;
      for (const [i, pod] of others.entries()) pod.volume = copies[i]!;
    });
    const { files } = newer.volume;
    for (const name of ['db', 'snapshots']) files.rmSync(`/kontiki/member/${name}`);
    for (const name of files.readdirSync('/kontiki/member/log')) {
      const segment = `/kontiki/member/log/${name}`;
      const damaged = files
        .readFileSync(segment)
        .map((byte, at) => (at % 4096 === 9 ? ~byte : byte));
      files.writeFileSync(segment, damaged, { flush: true });
    }
    await until(() => others.every(pod => pod.isReady));
    newer.holds -= 1;
    await healthy();
    const problems = () => keptProblems(verdictsOf(main)).join();
    expect(problems()).toContain(`SET_ASIDE_UNVERIFIED (${newer.config.name})`);
    expect(context.judge.marks).toHaveProperty(['only copy set aside']);
    oracle.endEpisode();
    await until(() => problems() === '');
  }));
