// Releases accepted member addresses that no handshake could carry. Today's build refuses them, and a cluster that
// already holds one gets its quorum back.

import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import * as present from '../../../src/library/entry/index.ts';
import { testDirectory } from '../../support/directories.ts';
import { Counter } from '../../support/node-cluster.ts';
import { freePorts } from '../../support/process-ports.ts';
import { buildReleased, hasHistory } from '../../support/released.ts';

const LONG = `${'a'.repeat(600)}.localhost:1`;
const INVALID = { code: 'INVALID_OPTION', message: expect.stringContaining('at most 512 bytes') };

test.skipIf(!hasHistory())(
  'a cluster whose log holds an overlong address recovers, and accepts no further one',
  async () => {
    const file = await buildReleased('02e9781', 'node/index');
    const older: typeof present = await import(/* @vite-ignore */ pathToFileURL(file).href);
    const directory = testDirectory();
    const ports = await freePorts(3);
    const peers = Object.fromEntries(ports.map((port, i) => [i + 1, `127.0.0.1:${port}`]));
    const start = async ({ createNode, fileStorage, tcpTransport }: typeof present) => {
      const create = (id: number) => {
        const storage = fileStorage(join(directory, `${id}`));
        return createNode({
          id,
          peers,
          storage,
          transport: tcpTransport(),
          machine: new Counter(),
        });
      };
      const nodes = await Promise.all([create(1), create(2), create(3)]);
      onTestFinished(async () => void (await Promise.all(nodes.map(node => node.close()))));
      await Promise.all(nodes.map(node => node.ready));
      return nodes;
    };

    const before = await start(older);
    before[0].members.add(4, { address: LONG, force: true }).catch(() => {});
    for (const node of before)
      await expect.poll(() => node.members.list(), { timeout: 15_000 }).toHaveLength(4);
    await Promise.all(before.map(node => node.close()));

    const [node] = await start(present);
    await node.read(() => null);
    await node.members.remove(4);
    await expect(node.members.add(5, { address: LONG, force: true })).rejects.toMatchObject(
      INVALID,
    );
    await expect(node.members.add(5, { address: LONG })).rejects.toMatchObject(INVALID);
    await expect(node.members.move(2, LONG)).rejects.toMatchObject(INVALID);
    expect(node.members.list()).toHaveLength(3);
  },
  90_000,
);
