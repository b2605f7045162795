// Backups and checkpoints of released builds are restored.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { storedBackups } from '../../../src/etcd/server/backup/location.ts';
import { systemServerHost } from '../../../src/etcd/server/system-host.ts';
import * as present from '../../../src/library/entry/index.ts';
import { CATALOGS } from '../../../src/library/node/backups/catalog.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { endsInCi } from '../../support/proof.ts';
import { readState, startInstance } from '../../support/stored/library-backups.ts';
import { Ledger } from '../../support/stored/library-data.ts';
import { expectedOf, RELEASES_WITH_BACKUPS, Sample } from '../../support/stored/samples.ts';
import { readContents, type ServerData } from '../../support/stored/server-data.ts';

function newestKeys({ revisions }: Pick<ServerData, 'revisions'>): Map<string, unknown> {
  const keys = new Map<string, unknown>();
  for (const { puts, deleted } of revisions) {
    for (const put of puts) keys.set(put.key, put);
    for (const key of deleted) keys.delete(key);
  }
  return keys;
}

async function expectState(node: present.KontikiNode<Ledger>, release: string): Promise<void> {
  const { library, state } = expectedOf(release);
  await node.ready;
  expect(state).toBeDefined();
  expect(await readState(node)).toMatchObject(state!);
  await using lock = await node.lock('nightly report');
  expect(lock.token).toBeGreaterThan(library.lockToken!);
}

async function restoreServer(release: string) {
  const { server } = expectedOf(release);
  using sample = new Sample(release, 'server-backup');
  const flags = [`--backup-dir=${sample.directory}`];
  // From 0.5 on, a backup is restored automatically only under the token and member names of scripts/samples.ts.
  const hasLineage = release !== 'de3bbbd';
  if (hasLineage) flags.push('--initial-cluster-token=test-11501');
  await using cluster = await ProcessCluster.start({ size: hasLineage ? 3 : 1, flags });
  const restored = await readContents(cluster.endpoints[0]!);
  expect(newestKeys(restored)).toEqual(newestKeys(server));
  expect(restored.leases).toEqual(server.leases);
  expect(restored.revision).toBeGreaterThan(server.revision);
}

async function restoreNode(release: string) {
  using sample = new Sample(release, 'library-backup');
  await using node = await present.createNode({
    id: 1,
    peers: { 1: 'localhost:7001' },
    machine: new Ledger(),
    storage: present.memoryStorage(),
    transport: present.memoryTransport(new present.MemoryNetwork({ schedule: setImmediate })),
    backups: { store: present.backupDirectory(sample.directory), everyMs: 3_600_000 },
  });
  await expectState(node, release);
}

// Backup directories of 0.5, whose clusters had restored the samples of de3bbbd. Each has a record and an order marker.
describe('with a lineage', { timeout: 90_000 }, () => {
  test('both backups name their cluster, voters and source', async () => {
    using server = new Sample('lineage-1', 'server-backup');
    using library = new Sample('lineage-1', 'library-backup');
    const catalog = CATALOGS.get(present.backupDirectory(library.directory).load)!;
    const backups = [
      ...(await storedBackups(systemServerHost, server.directory, new AbortController().signal)),
      ...(await catalog.list(new AbortController().signal)),
    ];
    expect(backups.map(({ lineage }) => lineage)).toEqual([
      {
        version: 1,
        token: 707061892353198,
        cluster: 5260092642627906,
        index: 10,
        voters: [{ id: 1465294240210527, name: 'n1', address: '127.0.0.1:14382' }],
        predecessors: [
          {
            cluster: 1969758660156148,
            position: 224,
            backup: 'kontiki-20261227T175516Z-5e86ff7c2d3b5af4-224.db',
            newest: 224,
          },
        ],
        isRehearsal: false,
      },
      {
        version: 1,
        token: 1,
        cluster: 7708210574948190,
        index: 1798396760492001,
        voters: [{ id: 1, name: 'node 1', address: 'localhost:7001' }],
        predecessors: [
          {
            cluster: 2383862663002164,
            position: 295,
            backup: '2026-12-27T17-55-21.338Z.kbackup',
            newest: 295,
          },
        ],
        isRehearsal: false,
      },
    ]);
  });

  test('the stored marker puts its backup after a later name', async () => {
    using sample = new Sample('lineage-1', 'server-backup');
    writeFileSync(join(sample.directory, 'kontiki-21000101T000000Z-a-1.db'), '');
    expect(
      (await storedBackups(systemServerHost, sample.directory, new AbortController().signal))[0]!
        .cluster,
    ).toBe(0xa);
  });
});

describe.each(RELEASES_WITH_BACKUPS)('of %s', { timeout: 90_000 }, release => {
  if (endsInCi(RELEASES_WITH_BACKUPS).includes(release))
    test('an empty server restores the scheduled backup', () => restoreServer(release));

  test('an empty node restores the backup', () => restoreNode(release));

  test('an instance starts from the checkpoint', async () => {
    using sample = new Sample(release, 'checkpoint');
    await using node = await startInstance(present, sample.directory);
    await expectState(node, release);
  });

  test('the data directories hold the same state, with the history of runs', async () => {
    using sample = new Sample(release, 'library');
    const settings = { dir: sample.directory, machine: () => new Ledger() };
    await using cluster = await present.devCluster(3, settings);
    await expectState(cluster.nodes[0]!, release);
  });
});
