// A cluster of a released build becomes one of today's under load, as docs/operate/upgrade.md says.
// CI has the last release and the refusal of an earlier one. The proof also begins with the first releases.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { FORMATS_MIN, WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import type { EtcdClient } from '../../../src/etcd/client/client.ts';
import { removeDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import type { ProcessCluster } from '../../support/processes.ts';
import { IS_PROOF } from '../../support/proof.ts';
import { hasHistory, LAST_RELEASE } from '../../support/released.ts';
import { change, MEMBERS, underLoad } from './under-load.ts';

const upgrade = (...flags: string[]) =>
  promisify(execFile)(process.execPath, ['dist/cli/main.js', 'upgrade', ...flags]);

async function finish(client: EtcdClient) {
  await until('all members know each other', async () => {
    const { behind } = await client.upgrade();
    return behind.length === 0;
  });
  await upgrade('--finish', '--endpoints', client.endpoints.join());
  const finished = await client.upgrade();
  expect(finished.formats).toBe(finished.newest);
}

async function idsOf(cluster: ProcessCluster) {
  const all = await Promise.all(MEMBERS.map(member => cluster.status(member, 20_000)));
  return all.map(({ header }) => [header!.clusterId, header!.memberId]);
}

function identityOf(cluster: ProcessCluster, member: number): string {
  return readFileSync(`${cluster.member(member).dataDir}/member/identity`, 'utf8');
}

/** The released build refuses the data, and says why. */
async function refusesTheData(before: ProcessCluster, member: number, words: string) {
  before.spawn(member);
  await before.member(member).waitForOutput(words);
  await until('it has ended', () => !before.member(member).isRunning);
}

test.skipIf(!hasHistory())(
  'members of the last release are updated and rolled back, until the upgrade is finished',
  () =>
    underLoad(LAST_RELEASE, async ({ before, now, client }) => {
      for (const member of MEMBERS) await change(before, now, member);
      expect(await client.upgrade()).toMatchObject({ formats: FORMATS_MIN, newest: WIRE_VERSION });
      for (const member of MEMBERS) await change(now, before, member);
      // A member of the last release has finished the only upgrade that it knows.
      const endpoints = ['--endpoints', client.endpoints.join()];
      expect(JSON.parse((await upgrade('-o', 'json', ...endpoints)).stdout)).toMatchObject({
        isFinished: false,
        behind: [expect.any(String)],
      });
      await expect(upgrade('--finish', ...endpoints)).rejects.toThrow(/runs an older release/);
      for (const member of MEMBERS) {
        if (member > 0)
          await expect(client.upgrade({ finish: true })).rejects.toThrow(/older release/);
        await change(before, now, member);
      }
      await finish(client);
      await until('it is marked', () => identityOf(now, 0).includes(`format ${WIRE_VERSION}\n`));
      await now.member(0).terminate();
      await refusesTheData(before, 0, 'newer Kontiki');
      await now.restart(0);
    }),
  300_000,
);

if (IS_PROOF)
  test.skipIf(!hasHistory())(
    'members of the last release that have never finished an upgrade are raised to its format, and keep their ids',
    () =>
      underLoad('9cc92a9', async ({ before, now, client, released }) => {
        const ids = await idsOf(before);
        const last = await released(LAST_RELEASE);
        for (const member of MEMBERS) await change(before, last, member);
        expect(await client.upgrade()).toMatchObject({ formats: 3 });
        for (const member of MEMBERS) await change(last, now, member);
        await expect.poll(async () => (await client.upgrade()).formats).toBe(FORMATS_MIN);
        expect(await idsOf(now)).toEqual(ids);
        await now.member(0).terminate();
        await refusesTheData(before, 0, 'STORAGE_VERSION');
        await now.restart(0);
        for (const member of MEMBERS) await change(now, last, member);
        expect(await idsOf(last)).toEqual(ids);
      }),
    300_000,
  );

if (IS_PROOF)
  test.skipIf(!hasHistory())(
    'a member that is updated beside those of 0.12 names the step, and can go back',
    () =>
      underLoad('0fc000e', async ({ before, now, workload }) => {
        expect(await before.member(0).terminate()).toBe(0);
        const identity = identityOf(before, 0);
        now.spawn(0);
        await now.member(0).waitForOutput('Upgrade all nodes to 0.13 first');
        await workload.timeToWrite(20_000);
        expect((await fetch(`http://${now.endpoints[0]}/readyz`)).status).toBe(503);
        await change(now, before, 0);
        expect(identityOf(before, 0)).toBe(identity);
      }),
    300_000,
  );

if (IS_PROOF)
  test.skipIf(!hasHistory())(
    'members of 18599c6 stop together and go on with their ids, also one that loses its disk then',
    () =>
      underLoad('18599c6', async ({ before, now, client, workload }) => {
        await until('there is much to lose', () => workload.counts().acknowledged > 100);
        const ids = await idsOf(before);
        await Promise.all(MEMBERS.map(member => before.member(member).terminate()));
        for (const member of MEMBERS) now.spawn(member);
        await now.ready();
        await finish(client);
        const wiped = await now.follower();
        expect(await now.member(wiped).terminate()).toBe(0);
        await refusesTheData(before, wiped, 'has data format');
        removeDirectory(now.member(wiped).dataDir);
        await now.restart(wiped);
        expect(await idsOf(now)).toEqual(ids);
      }),
    300_000,
  );
