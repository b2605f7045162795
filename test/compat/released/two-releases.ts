// A cluster of the library whose nodes each start with a released build or with today's.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import * as kontiki from '../../../src/library/entry/index.ts';
import * as sqlite from '../../../src/library/sqlite/index.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { buildReleased, type Released } from '../../support/released.ts';

export const CURRENT = { ...kontiki, ...sqlite };
export type Release = typeof CURRENT;

export async function clusterOf<M extends kontiki.AnyStateMachine>(size: number, commit: Released) {
  const load = async (entry: string) => import(await buildReleased(commit, entry));
  const previous: Release = { ...(await load('node/index')), ...(await load('sqlite/index')) };
  const root = temporaryDirectory();
  const peers = Object.fromEntries(
    (await freePorts(size)).map((port, i) => [i + 1, `127.0.0.1:${port}`]),
  );
  const nodes = new Map<number, kontiki.KontikiNode<M>>();
  const errors: string[] = [];
  onTestFinished(async () => {
    await Promise.all([...nodes.values()].map(node => node.close()));
    removeDirectory(root);
  });
  /** A node that has run before replays its whole log. */
  const start = async (id: number, release: Release, machine: M) => {
    await nodes.get(id)?.kill();
    rmSync(join(root, `${id}/db`), { recursive: true, force: true });
    const node = (await release.createNode({
      id,
      peers,
      storage: release.fileStorage(join(root, `${id}`)),
      transport: release.tcpTransport(),
      machine: machine as never,
      requestTimeoutMs: 30_000,
      logger: { warn() {}, error: text => void errors.push(text) },
    })) as unknown as kontiki.KontikiNode<M>;
    nodes.set(id, node);
    await node.ready;
    return node;
  };
  return { previous, nodes, errors, start };
}
