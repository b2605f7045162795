// Backups and checkpoints of released builds are restored.

import { describe, expect, test } from 'vitest';
import * as present from '../../src/node/index.ts';
import { ProcessCluster } from '../support/processes.ts';
import { readState, startInstance } from '../support/stored/library-backups.ts';
import { Ledger } from '../support/stored/library-data.ts';
import { expectedOf, RELEASES_WITH_BACKUPS, Sample } from '../support/stored/samples.ts';
import { readContents, type ServerData } from '../support/stored/server-data.ts';

function newestKeys({ revisions }: Pick<ServerData, 'revisions'>): Map<string, unknown> {
  const keys = new Map<string, unknown>();
  for (const { puts, deleted } of revisions) {
    for (const put of puts) keys.set(put.key, put);
    for (const key of deleted) keys.delete(key);
  }
  return keys;
}

describe.each(RELEASES_WITH_BACKUPS)('of %s', { timeout: 90_000 }, release => {
  const { server, library, state } = expectedOf(release);

  async function expectState(node: present.KontikiNode<Ledger>): Promise<void> {
    await node.ready;
    expect(state).toBeDefined();
    expect(await readState(node)).toMatchObject(state!);
    await using lock = await node.lock('nightly report');
    expect(lock.token).toBeGreaterThan(library.lockToken!);
  }

  test('an empty server restores the scheduled backup', async () => {
    using sample = new Sample(release, 'server-backup');
    const flags = [`--backup-dir=${sample.directory}`];
    await using cluster = await ProcessCluster.start({ size: 1, flags });
    const restored = await readContents(cluster.endpoints[0]!);
    expect(newestKeys(restored)).toEqual(newestKeys(server));
    expect(restored.leases).toEqual(server.leases);
    expect(restored.revision).toBeGreaterThan(server.revision);
  });

  test('an empty node restores the backup', async () => {
    using sample = new Sample(release, 'library-backup');
    await using node = await present.createNode({
      id: 1,
      peers: { 1: 'localhost:7001' },
      machine: new Ledger(),
      storage: present.memoryStorage(),
      transport: present.memoryTransport(new present.MemoryNetwork({ schedule: setImmediate })),
      backups: { store: present.backupDirectory(sample.directory), everyMs: 3_600_000 },
    });
    await expectState(node);
  });

  test('an instance starts from the checkpoint', async () => {
    using sample = new Sample(release, 'checkpoint');
    await using node = await startInstance(present, sample.directory);
    await expectState(node);
  });

  test('the data directories hold the same state, with the history of runs', async () => {
    using sample = new Sample(release, 'library');
    const settings = { dir: sample.directory, machine: () => new Ledger() };
    await using cluster = await present.devCluster(3, settings);
    await expectState(cluster.nodes[0]!);
  });
});
