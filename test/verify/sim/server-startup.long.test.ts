// Combinations of faults that random seeds draw too seldom. Most are the scenario of a planted bug in test/verify/mutants.

import { expect, test } from 'vitest';
import { textOf } from '../../../src/core/base/bytes.ts';
import { Table } from '../../../src/etcd/kv/backend/backend.ts';
import { copyOf } from '../../../src/etcd/kv/bytes.ts';
import { revisionKey } from '../../../src/etcd/kv/mvcc/record.ts';
import { describeLoss } from '../../../src/etcd/server/startup/loss-report.ts';
import { recoverData } from '../../../src/etcd/server/startup/recover.ts';
import type { Pod } from '../../../src/verify/sim/server/platform/pod.ts';
import { BACKUP_MOUNT } from '../../../src/verify/sim/server/platform/values.ts';
import { serverScenario } from './server-scenario.ts';

function mount(pod: Pod, volume = pod.emptyVolume()): void {
  pod.kill();
  pod.volume = volume;
}

const clusterOf = ({ member }: Pod) => member?.membership.cluster ?? 0;
const votersAt = ({ member }: Pod) => member?.membership.committedVersion().config.voters.length;

/** Resolves to the revision of the write. */
async function put(pod: Pod, key: string, value: string): Promise<number> {
  const outcome = await pod.root!.put(key, value);
  if ('error' in outcome) throw outcome.error;
  return outcome.response.header!.revision;
}

async function valueAt(pod: Pod, key: string): Promise<string | null> {
  const outcome = await pod.root?.get(key);
  const kv = outcome && 'response' in outcome ? outcome.response.kvs[0] : undefined;
  return kv === undefined ? null : textOf(kv.value);
}

// In seeds 7, 13 and 14, a member's own first campaign fell due after another election had begun, and deposed its winner.
test.each(Array.from({ length: 16 }, (_, i) => i + 1))(
  'the first election of a new cluster is its only one: seed %d',
  seed =>
    serverScenario({ seed }, async ({ main }) => {
      expect(main.pods.map(({ member }) => member!.driver.term)).toEqual([2, 2, 2]);
    }),
);

test('--recover-from does not act again on an old copy of the volume', () =>
  serverScenario({}, async ({ main, until, healthy, pass }) => {
    const pod = main.slots[0]!;
    const old = pod.volume.clone();
    for (const lost of main.slots.slice(1, 3)) mount(lost);
    main.resize(1);
    pod.overrides = { recoverFrom: { member: pod.config.name, cluster: null } };
    await pod.delete();
    await until(() => pod.loggedAdvice.has('setRecoverFrom'));
    const advice = pod.loggedAdvice.get('setRecoverFrom');
    if (advice?.action !== 'setRecoverFrom') throw new Error('no advice');
    pod.overrides = { recoverFrom: { member: advice.member, cluster: BigInt(advice.cluster) } };
    await pod.delete();
    await healthy();
    await put(pod, 'after', 'the recovery');
    mount(pod, old);
    await pass(30_000);
    expect(pod.isReady).toBe(false);
  }));

test('the first member of a grown cluster, with its old list and an empty volume, starts no second one', () =>
  serverScenario({ nodes: 1 }, async ({ main, platform, until, pass }) => {
    const first = main.slots[0]!;
    const cluster = clusterOf(first);
    main.partition = 1;
    main.resize(3);
    await until(() => votersAt(first) === 3 && main.pods.every(pod => pod.isReady));
    await pass(6000);
    expect(platform.backups.good()).not.toEqual([]);
    mount(first);
    const seen = new Set([0, cluster]);
    for (let i = 0; i < 80; i++) await pass(250).then(() => seen.add(clusterOf(first)));
    expect([...seen]).toEqual([0, cluster]);
  }));

test('an outvoted leader does not send its store to a member that has lost its volume', () =>
  serverScenario(
    { backup: null, autoRepair: false, snapshotCount: 10, snapshotCatchupEntries: 0 },
    async ({ main, until, pass }) => {
      const leader = main.leader!;
      const key = revisionKey(await put(leader, 'key', 'right'), 0);
      for (let i = 0; i < 30; i++) await put(leader, 'other', `${i}`);
      const { kv, storeCheck, id } = leader.member!;
      const record = copyOf(kv.store.backend.get(Table.LOG, key)!);
      kv.store.backend.put(Table.LOG, key, record.with(-1, record.at(-1)! ^ 1), false);
      await until(() => storeCheck.alarms.get(id)?.isOutvoted);
      await pass(5000);
      const emptied = main.pods.find(pod => pod !== leader && pod !== main.leader)!;
      mount(emptied);
      await pass(20_000);
      expect(await valueAt(emptied, 'key')).toBe('right');
    },
  ));

test('one member with a stale list does not have a member removed that is down', () =>
  serverScenario({ nodes: 5, backup: null }, async ({ main, pass }) => {
    const stale = main.slots[0]!;
    const down = main.slots[4]!;
    down.holds = 1;
    down.kill();
    stale.overrides = { initialCluster: stale.config.initialCluster.split(',').slice(0, 4).join() };
    stale.kill();
    await pass(40_000);
    expect(votersAt(main.leader!)).toBe(5);
  }));

test('members that a stale list has removed, as in a scale-down from 5 to 3, return and have all writes', () =>
  serverScenario({ nodes: 5, backup: null }, async ({ main, until, healthy }) => {
    const stale = main.slots[2]!;
    const down = main.slots.slice(3, 5);
    await put(stale, 'before', 'the removal');
    stale.overrides = { initialCluster: stale.config.initialCluster.split(',').slice(0, 3).join() };
    stale.kill();
    await until(() => stale.isReady);
    for (const pod of down) {
      pod.holds = 1;
      pod.kill();
    }
    await until(() => main.leader && votersAt(main.leader) === 3);
    await put(main.leader!, 'after', 'the removal');
    for (const pod of down) pod.holds = 0;
    stale.overrides = {};
    stale.kill();
    await until(() => main.leader && votersAt(main.leader) === 5);
    await healthy();
    for (const pod of main.pods)
      for (const key of ['before', 'after']) expect(await valueAt(pod, key)).toBe('the removal');
  }));

test('the loss report of an old volume names a newer backup', () =>
  serverScenario({}, async ({ main, platform, until }) => {
    const pod = main.slots[0]!;
    const old = pod.volume.clone();
    let revision = 0;
    for (let i = 0; i < 20; i++) revision = await put(pod, 'key', `${i}`);
    await until(() => platform.backups.good().every(backup => backup.revision >= revision));
    for (const one of main.pods) {
      one.holds = 1;
      mount(one, one === pod ? old : undefined);
    }
    const { dataDir, memberProof: proof, name } = pod.config;
    const settings = { proof, name, backupDir: BACKUP_MOUNT, acceptSecondCluster: false };
    let report = '';
    await pod.exec(host =>
      recoverData(host, dataDir, settings, loss => {
        report = describeLoss(loss);
        return false;
      }),
    );
    expect(report).toContain(platform.backups.good().at(-1)!.name);
  }));

test('members that have lost their states elect one of themselves, if the only state has a shorter log', () =>
  serverScenario(
    { nodes: 5, backup: null, autoRepair: false, snapshotCount: 10, snapshotCatchupEntries: 20 },
    async ({ main, pass, until }) => {
      const behind = main.pods.find(pod => pod !== main.leader)!;
      for (let i = 0; i < 60; i++) await put(main.leader!, 'key', `${i}`);
      await pass(3000);
      behind.holds = 1;
      await behind.delete();
      await put(main.leader!, 'key', 'last');
      await pass(1000);
      for (const pod of main.pods.filter(one => one !== behind)) {
        pod.kill();
        pod.volume.files.rmSync('/kontiki/member/db');
      }
      behind.holds = 0;
      await until(() => main.leader);
    },
  ));
