// In 0.12, createNode({ instances }) made guests and did not require the lease. A program that sets neither option rolls
// to today's defaults, and back.

import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import * as present from '../../../src/library/entry/index.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';

type Release = typeof present;

const WAIT = { timeout: 60_000 };

test.runIf(hasHistory())(
  'instances with the default options keep their writes, and gain the state and the journal',
  async () => {
    const built = pathToFileURL(await buildReleased(LAST_RELEASE, 'node/index')).href;
    const older: Release = await import(/* @vite-ignore */ built);
    const store = temporaryDirectory();
    const instances = (await freePorts(5)).map(port => `127.0.0.1:${port}`);
    const start = async (release: Release, i: number) => {
      const node = await release.createNode({
        ...{ instances, address: instances[i]!, voters: 3, finishUpgrade: release === older },
        checkpoint: { store: release.backupDirectory(store), leaseMs: 4000 },
        transport: release.tcpTransport(),
      });
      await node.ready;
      return node;
    };
    const startAll = (release: Release) => Promise.all(instances.map((_, i) => start(release, i)));
    let nodes = await startAll(older);
    const killAll = () => Promise.all(nodes.map(node => node.kill()));
    onTestFinished(() => killAll().then(() => removeDirectory(store)));
    const guests = () => nodes[0]!.instances.filter(({ isGuest }) => isGuest).length;
    let written = 0;
    const deploy = async (release: Release) => {
      for (const i of nodes.keys()) {
        await nodes[i]!.close();
        nodes[i] = await start(release, i);
        for (const node of nodes) await node.map('m').set(`key ${written++}`, true);
      }
    };
    const stored = async () => (await nodes[0]!.map('m').entries()).length;

    await expect.poll(guests, WAIT).toBe(1);
    for (const release of [present, older, present]) await deploy(release);
    await expect.poll(guests, WAIT).toBe(0);
    expect(await stored()).toBe(written);

    // Only the journal has this write.
    await nodes[0]!.map('m').set(`key ${written++}`, true);
    await killAll();
    nodes = await startAll(present);
    expect(await stored()).toBe(written);
  },
  300_000,
);
