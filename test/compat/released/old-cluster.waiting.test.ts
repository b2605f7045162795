// A platform rolls today's build out over a cluster in a format that it no longer writes.

import { expect, onTestFinished, test } from 'vitest';
import { FORMATS_MIN } from '../../../src/core/engine/wire/message.ts';
import * as present from '../../../src/library/entry/index.ts';
import { pause } from '../../support/process-wait.ts';
import { sampledInCi } from '../../support/proof.ts';
import { LAST_RELEASE, type Released } from '../../support/released.ts';
import {
  type Extra,
  instanceStarter,
  load,
  type Node,
  nodeStarter,
  type Start,
} from './starters.ts';

const STEP = /0\.13 .*first.*docs\/operate\/upgrade\.md/;
const WAIT = { timeout: 60_000 };

/** Three nodes of the release, of which the last has stopped. The first holds a lock. */
async function oldCluster(start: Start, commit: Released, extra: Extra = {}) {
  const release = await load(commit);
  const nodes = await Promise.all([0, 1, 2].map(i => start(release, i, extra)));
  onTestFinished(async () => void (await Promise.all(nodes.map(node => node.kill()))));
  await Promise.all(nodes.map(node => node.ready));
  await nodes[0]!.map('m').set('k', 'kept');
  await nodes[2]!.close();
  return { release, nodes, lock: await nodes[0]!.lock('one', { ttlMs: 20_000 }) };
}

async function waitsAndNamesTheStep(node: Node): Promise<void> {
  await expect.poll(() => JSON.stringify(node.health()), WAIT).toMatch(STEP);
  await expect(node.lock('one', { waitMs: 3000 })).rejects.toThrow();
  await pause(3000);
  expect(node.health().isReady).toBe(false);
}

test('a node with a disk waits beside 0.12, and can go back to it', WAIT, async () => {
  const start = await nodeStarter();
  const { release, nodes, lock } = await oldCluster(start, '0fc000e');
  nodes[2] = await start(present, 2, {});
  await waitsAndNamesTheStep(nodes[2]);
  await nodes[2].close();
  nodes[2] = await start(release, 2, {});
  await nodes[2].ready;
  expect([await nodes[2].map('m').get('k'), lock.signal.aborted]).toEqual(['kept', false]);
});

test.each(
  sampledInCi(
    [
      ['0fc000e', 'none', {}],
      ['0fc000e', 'shared', {}],
      ['0fc000e', 'isolated', {}],
      [LAST_RELEASE, 'none', { finishUpgrade: false }],
    ] as const,
    ([, store]) => store === 'none',
  ),
)(
  'an instance waits beside %s, with the store %s and %j',
  { timeout: 180_000 },
  async (commit, store, extra) => {
    const start = await instanceStarter(3, store);
    const { nodes, lock } = await oldCluster(start, commit, extra);
    const added = (nodes[2] = await start(present, 2, {}));
    await waitsAndNamesTheStep(added);
    expect(nodes[0]!.instances.map(({ id }) => id)).not.toContain(added.id);
    await nodes[1]!.map('m').set('later', 'kept too');
    expect(lock.signal.aborted).toBe(false);
    if (store === 'none') return;
    await lock.release();
    await Promise.all(nodes.slice(0, 2).map(node => node.close()));
    await added.ready;
    expect(await added.map('m').get('k')).toBe('kept');
    expect(await added.map('m').get('later')).toBe('kept too');
    expect(added.clusterFormat).toBeGreaterThanOrEqual(FORMATS_MIN);
  },
);
