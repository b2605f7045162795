// What released builds have stored opens whole. Whole clusters of servers: server-data.long.test.ts.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
import { devCluster } from '../../../src/library/entry/index.ts';
import { serverCommand } from '../../support/process-program.ts';
import { ProcessCluster } from '../../support/processes.ts';
import { Ledger, LIBRARY_SETTINGS, repeatSession } from '../../support/stored/library-data.ts';
import {
  compareRecoveredMember,
  expectedOf,
  RELEASES,
  Sample,
} from '../../support/stored/samples.ts';

describe.each(RELEASES)('data that %s has stored', release => {
  const { server, library } = expectedOf(release);

  test('opens whole on one member that goes on alone', async () => {
    using sample = new Sample(release, 'server');
    await using cluster = await ProcessCluster.create(sample);
    const [program, ...first] = (await serverCommand()).slice(0, -1) as [string, ...string[]];
    const dataDir = ['--data-dir', cluster.member(0).dataDir, '--accept-data-loss'];
    await promisify(execFile)(program, [...first, 'recover', ...dataDir]);
    cluster.spawn(0);
    await cluster.explain(async () => {
      await cluster.serving(0);
      await compareRecoveredMember(cluster, 0, server);
    });
  }, 60_000);

  test('opens whole in an embedded cluster', async () => {
    using sample = new Sample(release, 'library');
    const settings = { ...LIBRARY_SETTINGS, dir: sample.directory, machine: () => new Ledger() };
    await using cluster = await devCluster(3, settings);
    const { session, answers, lockToken, map, ...kept } = library;
    for (const node of cluster.nodes) {
      expect(await node.read(ledger => ledger.kept)).toEqual(kept);
    }
    await cluster.leader();
    expect(await repeatSession(cluster, session)).toEqual(answers);
    expect(await cluster.read(ledger => ledger.kept)).toEqual(kept);
    const [node] = cluster.nodes;
    expect(await node!.map('settings').entries()).toEqual(map ?? []);
    await using lock = await node!.lock('nightly report');
    expect(lock.token).toBeGreaterThan(lockToken ?? 0);
  });
});
