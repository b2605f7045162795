// Changes of the members while some nodes run the release before. An upgrade that finishes by itself locks such nodes
// out, so it waits for those that have still to hear of their removal, or to get their places.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { WIRE_VERSION } from '../../../src/core/engine/wire/message.ts';
import * as present from '../../../src/library/entry/index.ts';
import { Counter } from '../../support/node-cluster.ts';
import { freePorts, removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';
import { buildReleased, hasHistory, LAST_RELEASE } from '../../support/released.ts';

type Release = typeof present;

const IDS = [1, 2, 3];
const PATIENT = { timeout: 15_000 };

const nodes = new Map<number, present.KontikiNode<Counter>>();
let older: Release;
let directory: string;
let peers: Record<number, string>;

const node = (id: number) => nodes.get(id)!;
const dataOf = (id: number) => join(directory, `node-${id}`);

function settings(release: Release, id: number) {
  return { id, peers, storage: release.fileStorage(dataOf(id)), transport: release.tcpTransport() };
}

async function start(release: Release, id: number): Promise<void> {
  await nodes.get(id)?.close();
  const options = { ...settings(release, id), heartbeatMs: 50, electionMs: 500 };
  nodes.set(id, await release.createNode({ ...options, machine: new Counter() }));
}

async function update(...ids: number[]): Promise<void> {
  for (const id of ids) {
    await start(present, id);
    await node(id).ready;
  }
}

async function stopAll(): Promise<void> {
  await Promise.all([...nodes.values()].map(node => node.close().catch(() => {})));
  nodes.clear();
}

function isFinished(): boolean {
  return readFileSync(join(dataOf(1), 'identity'), 'utf8').includes(`\nformat ${WIRE_VERSION}\n`);
}

describe.skipIf(!hasHistory())('in the middle of an upgrade', { timeout: 60_000 }, () => {
  beforeEach(async () => {
    const file = await buildReleased(LAST_RELEASE, 'node/index');
    older = await import(/* @vite-ignore */ pathToFileURL(file).href);
    directory = temporaryDirectory();
    const ports = await freePorts(IDS.length);
    peers = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
    for (const id of IDS) await start(older, id);
    await Promise.all(IDS.map(id => node(id).ready));
  }, 60_000);

  afterEach(async () => {
    await stopAll();
    removeDirectory(directory);
  });

  // Finishing at once would lock that node out before it learns of its removal.
  test('the last older node hears of its removal, and the upgrade is finished then', async () => {
    await update(1, 2);
    if (node(3).isLeader) await node(3).transferLeadership(1);
    await expect(node(3).members.remove(3)).resolves.toBeUndefined();
    await expect(node(3).closed).rejects.toMatchObject({ code: 'REMOVED' });
    await expect.poll(isFinished, PATIENT).toBe(true);
  });

  test('an older node that was down hears of its removal after the upgrade is finished', async () => {
    await update(1, 2);
    await node(3).close();
    await node(1).members.remove(3);
    await expect.poll(isFinished, PATIENT).toBe(true);
    await start(older, 3);
    await expect(node(3).closed).rejects.toMatchObject({ code: 'REMOVED' });
  });

  test('older nodes get their places back after a recovery', async () => {
    await update(1);
    await stopAll();
    await present.recoverCluster(settings(present, 1), () => true);
    await update(1);
    for (const id of [2, 3]) removeDirectory(dataOf(id));
    for (const id of [2, 3]) await start(older, id);
    const voters = () =>
      node(1)
        .members.list()
        .filter(({ votes }) => votes).length;
    await expect.poll(voters, PATIENT).toBe(3);
    await update(2, 3);
    await expect.poll(isFinished, PATIENT).toBe(true);
  });
});
