// A cluster of release 0.3 is updated to today's build and rolled back, one member at a time.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import * as present from '../../src/node/index.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../support/process-ports.ts';
import { buildReleased } from '../support/released.ts';
import { change, MEMBERS, underLoad } from './under-load.ts';

type Release = typeof present;
type Node = present.KontikiNode<Counter>;

class Counter {
  value = 0;
  apply = (step: number) => (this.value += step);
  snapshot = () => this.value;
  restore = (value: number) => void (this.value = value);
}

const TIMING = { heartbeatMs: 50, electionMs: 500, snapshotCount: 20 };

test('servers lose no acknowledged write', { timeout: 300_000 }, () =>
  underLoad('02e9781', async ({ before, now }) => {
    for (const member of MEMBERS) await change(before, now, member);
    for (const member of MEMBERS) await change(now, before, member);
  }),
);

test('nodes with fixed ids keep their state', { timeout: 120_000 }, async () => {
  const directory = temporaryDirectory();
  onTestFinished(() => removeDirectory(directory));
  const ports = await freePorts(3);
  const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
  await updateAndRollBack(3, (release, i) =>
    release.createNode({
      ...TIMING,
      id: i + 1,
      peers,
      machine: new Counter(),
      storage: release.fileStorage(join(directory, `node-${i}`)),
      transport: release.tcpTransport(),
    }),
  );
});

test('seven instances, guests among them, keep their state', { timeout: 300_000 }, async () => {
  const addresses = (await freePorts(7)).map(port => `127.0.0.1:${port}`);
  await updateAndRollBack(7, (release, i) =>
    release.createNode({
      ...TIMING,
      instances: addresses,
      address: addresses[i]!,
      machine: new Counter(),
      transport: release.tcpTransport(),
    }),
  );
});

/** Restarts each node in today's build and then in the old one. After each restart, all nodes use every feature. */
async function updateAndRollBack(
  size: number,
  start: (release: Release, i: number) => Promise<Node>,
) {
  const file = await buildReleased('02e9781', 'node/index');
  const older: Release = await import(/* @vite-ignore */ pathToFileURL(file).href);
  const nodes = await Promise.all(Array.from({ length: size }, (_, i) => start(older, i)));
  let [count, token] = [0, 0];
  try {
    await Promise.all(nodes.map(node => node.ready));
    nodes[0]!.schedule('nightly', { cron: '0 3 1 1 *' }, () => {});
    await expect.poll(() => nodes[0]!.schedules.list(), { timeout: 10_000 }).toHaveLength(1);
    for (const release of [present, older]) {
      for (let i = 0; i < size; i++) {
        await nodes[i]!.close();
        nodes[i] = await start(release, i);
        await nodes[i]!.ready;
        for (const node of nodes) {
          const lock = await node.lock('l');
          expect(lock.token).toBeGreaterThan(token);
          token = lock.token;
          expect((await node.map('m').get('count')) ?? 0).toBe(count);
          await using session = await node.session();
          expect(await session.propose(1)).toBe(++count);
          await node.map('m').set('count', count);
          expect(await node.schedules.list()).toMatchObject([{ name: 'nightly' }]);
          await lock.release();
        }
      }
    }
  } finally {
    await Promise.all(nodes.map(node => node.close().catch(() => {})));
  }
}
