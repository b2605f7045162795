// Nodes of the release before and of today's in one cluster, over real links. The last one that is updated
// finishes the upgrade.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/wire/message.ts';
import * as present from '../../../src/library/entry/index.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { buildReleased, hasHistory } from '../../support/released.ts';

type Release = typeof present;

const IDS = [1, 2, 3];

class Counter {
  value = 0;
  apply(step: number): number {
    this.value += step;
    return this.value;
  }
  snapshot(): number {
    return this.value;
  }
  restore(value: number): void {
    this.value = value;
  }
}

/** Starts one member of a cluster in a release, on the data that it has. */
async function starter(directory: string) {
  const ports = await freePorts(IDS.length);
  const peers = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  const timing = { heartbeatMs: 50, electionMs: 500, leaseReads: true };
  return (release: Release, id: number) =>
    release.createNode({
      ...timing,
      id,
      peers,
      machine: new Counter(),
      storage: release.fileStorage(join(directory, `node-${id}`)),
      transport: release.tcpTransport(),
    });
}

test.skipIf(!hasHistory())(
  'a cluster is upgraded node by node, and set back, while it goes on counting',
  async () => {
    const directory = temporaryDirectory();
    const file = await buildReleased('9cc92a9', 'node/index');
    const older: Release = await import(/* @vite-ignore */ pathToFileURL(file).href);
    const start = await starter(directory);
    const nodes = new Map<number, Awaited<ReturnType<typeof start>>>();
    const founded = await Promise.all(IDS.map(id => start(older, id)));
    for (const node of founded) nodes.set(node.id, node);
    // A member of a cluster that is not founded yet can't go without stopping the others.
    await Promise.all(founded.map(node => node.ready));
    let count = 0;
    const change = async (id: number, release: Release) => {
      await nodes.get(id)!.close();
      nodes.delete(id);
      // A command that was handed to the leader that left would have an unknown outcome.
      await expect.poll(() => [...nodes.values()].every(node => nodes.has(node.leader))).toBe(true);
      nodes.set(id, await start(release, id));
      for (const node of nodes.values()) {
        count += 1;
        // A session's command survives an election, which a busy machine may cause at any time.
        await using session = await node.session();
        expect(await session.propose(1)).toBe(count);
        expect(await node.read(counter => counter.value)).toBe(count);
      }
    };
    try {
      for (const id of [1, 2]) await change(id, present);
      for (const id of [1, 2]) await change(id, older);
      for (const id of IDS) await change(id, present);
      await expect.poll(() => nodes.get(3)!.clusterFormat).toBe(WIRE_VERSION);
      const refused = async () => {
        await nodes.get(3)!.close();
        const node = await start(older, 3).catch(error => error);
        if (node instanceof Error) return (node as { code?: string }).code;
        await node.close();
        nodes.set(3, await start(present, 3));
        return null;
      };
      await expect.poll(refused).toBe('STORAGE_VERSION');
      nodes.set(3, await start(present, 3));
      expect(await nodes.get(3)!.propose(1)).toBe(count + 1);
    } finally {
      await Promise.all([...nodes.values()].map(node => node.close().catch(() => {})));
      removeDirectory(directory);
    }
  },
  120_000,
);
