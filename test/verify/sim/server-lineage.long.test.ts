import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { calls } from '../../../src/etcd/client/rpc/calls.ts';
import { Table } from '../../../src/etcd/kv/backend/backend.ts';
import { EXCEPTIONS } from '../../../src/verify/sim/server/oracles/exceptions.ts';
import { Prng } from '../../../src/verify/sim/time/prng.ts';
import { serverScenario } from './server-scenario.ts';

test("a copy of which one member is still down leaves the original's backups alone", () =>
  serverScenario({}, async ({ platform, main, until, pass }) => {
    const config = { ...main.values.config, memberProof: { secret: 'a secret', scope: 'copy' } };
    const copy = platform.install('copy', { ...main.values, config });
    for (const pod of main.pods) copy.slots[pod.ordinal]!.volume = pod.volume.clone();
    copy.slots[2]!.holds = 1;
    main.resize(0);
    await until(() => platform.backups.good().some(({ owner }) => owner === 'copy'));
    await pass(1000);
    expect(platform.backups.good().map(({ owner }) => owner)).toEqual(['prod', 'copy']);
  }));

test("a copy of three of five members leaves the original's backups alone", () =>
  serverScenario({ nodes: 5 }, async ({ platform, main, until, pass }) => {
    const config = { ...main.values.config, memberProof: { secret: 'a secret', scope: 'copy' } };
    const copy = platform.install('copy', { ...main.values, config, replicas: 3 });
    for (const pod of main.pods.slice(0, 3)) copy.slots[pod.ordinal]!.volume = pod.volume.clone();
    main.resize(0);
    await until(() => platform.backups.good().some(({ owner }) => owner === 'copy'));
    await pass(1000);
    expect(platform.backups.good().map(({ owner }) => owner)).toEqual(['prod', 'copy']);
    const { voters } = copy.leader!.member!.membership.lineage!;
    const undeclared = voters.filter(one => one.isUndeclared).map(({ name }) => name);
    expect(undeclared.sort()).toEqual(['kontiki-3', 'kontiki-4']);
  }));

test('a start rebuilds a database with a flipped bit in any record of members or users', () =>
  serverScenario({ nodes: 1, backup: null, snapshotCount: 10_000 }, async ({ main, healthy }) => {
    const pod = main.slots[0]!;
    await pod.delete();
    const intact = pod.volume;
    const tried = new Set<string>();
    for (let seed = 1; seed < 200; seed++) {
      const volume = intact.clone();
      const where = volume.rot(new Prng(seed), '/kontiki/member/db')!;
      if (!/value.*table-5/.test(where) || tried.has(where)) continue;
      tried.add(where);
      pod.kill();
      pod.volume = volume;
      const { starts } = pod;
      await healthy();
      expect(pod.starts).toBe(starts + 1);
    }
    expect(tried.size).toBeGreaterThan(1);
  }));

test.each(Object.values(EXCEPTIONS))('the guarantees list the exception "%s"', row => {
  expect(readFileSync('docs/reference/exceptions.md', 'utf8')).toContain(`\n| ${row}`);
});

test('a new leader whose timer reads a damaged lease stops with an error, and is rebuilt', () =>
  serverScenario({ backup: null }, async ({ main, pass, until, healthy }) => {
    const pod = main.pods.find(one => one !== main.leader)!;
    await pod.root!.call(calls.grant, { id: 7n, ttl: 600 });
    await pass(1500);
    const rot = (seed: number, volume = pod.volume) =>
      volume.rot(new Prng(seed), '/kontiki/member/db')!;
    const inLease = new RegExp(`value.*table-${Table.EXPIRY}`);
    rot([...Array(200).keys()].find(seed => inLease.test(rot(seed, pod.volume.exactCopy())))!);
    await main.leader!.root!.call(calls.moveLeader, {
      targetId: pod.member!.members.shownId(pod.member!.id),
    });
    await until(() => pod.failure);
    expect(pod.failure).toMatchObject({ code: 'STORAGE_CORRUPT' });
    await healthy();
  }));

test('a member that has never joined refuses an invalid list, as at its first start', () =>
  serverScenario({ autoMembers: false, backup: null }, async ({ main, pass }) => {
    const pod = main.slots[0]!;
    for (const one of main.pods.slice(0, 2)) {
      one.kill();
      one.volume = one.emptyVolume();
    }
    await pass(15_000);
    const { initialCluster, name } = pod.config;
    pod.overrides = { initialCluster: initialCluster.replace(`${name}=`, 'other=') };
    pod.kill();
    const from = pod.log.length;
    await pass(30_000);
    const log = JSON.stringify(pod.log.slice(from));
    expect(log).not.toMatch(/bootstrapping|already has data/);
    expect(pod.failure?.message).toContain("couldn't find local name");
  }));
