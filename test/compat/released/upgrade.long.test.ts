// A cluster of a released build becomes one of today's under load, as docs/operate/upgrade.md says.

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/wire/message.ts';
import type { EtcdClient } from '../../../src/etcd/client/client.ts';
import { removeDirectory } from '../../support/process-ports.ts';
import { until } from '../../support/process-wait.ts';
import type { ProcessCluster } from '../../support/processes.ts';
import { sampledInCi } from '../../support/proof.ts';
import { hasHistory, isRolledBackInCi } from '../../support/released.ts';
import { change, MEMBERS, underLoad } from './under-load.ts';

async function finish(client: EtcdClient) {
  await until('all members know each other', async () => {
    const { behind } = await client.upgrade();
    return behind.length === 0;
  });
  const command = ['upgrade', '--finish', '--endpoints', client.endpoints.join()];
  await promisify(execFile)(process.execPath, ['dist/cli/main.js', ...command]);
  const finished = await client.upgrade();
  expect(finished.formats).toBe(finished.newest);
}

async function idsOf(cluster: ProcessCluster) {
  const all = await Promise.all(MEMBERS.map(member => cluster.status(member, 20_000)));
  return all.map(({ header }) => [header!.clusterId, header!.memberId]);
}

/** The released build refuses the data, and says why. */
async function refusesTheData(before: ProcessCluster, member: number, words: string) {
  before.spawn(member);
  await before.member(member).waitForOutput(words);
  await until('it has ended', () => !before.member(member).isRunning);
}

test.skipIf(!hasHistory())(
  'members of 9cc92a9 go over and back, and once the upgrade is finished there is no way back',
  () =>
    underLoad('9cc92a9', async ({ before, now, client }) => {
      for (const member of MEMBERS) await change(before, now, member);
      const open = await client.upgrade();
      expect(open).toMatchObject({ behind: [] });
      expect(open.formats).toBeLessThan(open.newest);
      for (const member of MEMBERS) await change(now, before, member);
      for (const member of MEMBERS) {
        if (member > 0)
          await expect(client.upgrade({ finish: true })).rejects.toThrow(/older release/);
        await change(before, now, member);
      }
      await finish(client);
      await now.member(0).terminate();
      await refusesTheData(before, 0, 'STORAGE_VERSION');
      await now.restart(0);
    }),
  300_000,
);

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
      const identity = `${now.member(wiped).dataDir}/member/identity`;
      await until('it is marked', () => !readFileSync(identity, 'utf8').includes('format 1\n'));
      expect(await now.member(wiped).terminate()).toBe(0);
      await refusesTheData(before, wiped, 'has data format');
      removeDirectory(now.member(wiped).dataDir);
      await now.restart(wiped);
      expect(await idsOf(now)).toEqual(ids);
    }),
  300_000,
);

test.skipIf(!hasHistory()).each(
  sampledInCi(
    [
      ['02e9781', 4],
      ['de3bbbd', 5],
      ['2d14de7', 6],
      ['949c39d', 7],
      ['be93170', 8],
      ['30784ae', 9],
      ['f36a7b3', 10],
      ['346d8cb', 11],
      ['81c0256', 12],
    ] as const,
    ([commit, format]) => isRolledBackInCi(commit, format),
  ),
)(
  'members of %s are updated and rolled back, until the upgrade is finished',
  (commit, formats) =>
    underLoad(commit, async ({ before, now, client }) => {
      for (const member of MEMBERS) await change(before, now, member);
      expect(await client.upgrade()).toMatchObject({ formats, newest: WIRE_VERSION });
      for (const member of MEMBERS) await change(now, before, member);
      for (const member of MEMBERS) await change(before, now, member);
      await finish(client);
      if (formats === WIRE_VERSION) return;
      const identity = `${now.member(0).dataDir}/member/identity`;
      await until('it is marked', () =>
        readFileSync(identity, 'utf8').includes(`format ${WIRE_VERSION}\n`),
      );
      await now.member(0).terminate();
      await refusesTheData(before, 0, 'newer Kontiki');
      await now.restart(0);
    }),
  300_000,
);
