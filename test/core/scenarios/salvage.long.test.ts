// recoverCluster() on a damaged directory that holds the last copy of the data.

import { expect, test } from 'vitest';
import { writeDataLossMarker } from '../../../src/core/engine/storage/data-loss-marker.ts';
import type { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import type { Loss } from '../../../src/core/replica/lost-quorum.ts';
import { storageOn } from '../../../src/core/replica/system-storage.ts';
import { recoverCluster } from '../../../src/library/entry/recover-cluster.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const WRITES = 30;
const BATCH_BYTES = 4096;

/** A stopped cluster whose counter is at WRITES. Also returns a fencing token from after the last write. */
const stopped = (...ids: number[]) => ended('close', ids);

/** close() saves a snapshot, so only kill() leaves entries after the last one. */
async function ended(
  how: 'close' | 'kill',
  ids: number[],
): Promise<{ cluster: NodeCluster; token: number }> {
  const cluster = new NodeCluster({ clock: stormClock() });
  await cluster.found(...ids);
  const leader = await cluster.leader();
  for (let i = 0; i < WRITES; i++) await cluster.run(leader.propose(1));
  const lock = await cluster.run(leader.lock('a'));
  await cluster.run(lock.release());
  await cluster.clock.advance(100);
  if (how === 'kill') for (const id of ids) await cluster.run(cluster.node(id).kill());
  await cluster.close();
  return { cluster, token: lock.token };
}

const filesOf = (disk: MemoryDisk, ending: string) => disk.files().filter(f => f.endsWith(ending));
const contentOf = (disk: MemoryDisk) =>
  disk.files().map(file => `${file} ${Buffer.from(disk.peek(file)!).toString('base64')}`);

function flip(disk: MemoryDisk, file: string, at: number): void {
  const bytes = disk.peek(file)!;
  const offset = at < 0 ? bytes.length + at : at;
  disk.poke(file, offset, Uint8Array.of(bytes[offset]! ^ 1));
}

async function remove(disk: MemoryDisk, ...files: string[]): Promise<void> {
  for (const file of files) await disk.remove(file);
}

const flipEarly = (disk: MemoryDisk) => flip(disk, filesOf(disk, '.log')[0]!, 5 * BATCH_BYTES + 45);
const flipLate = (disk: MemoryDisk) => flip(disk, filesOf(disk, '.log')[0]!, 45 - 5 * BATCH_BYTES);

async function recover(cluster: NodeCluster, disk: MemoryDisk, accepts = true, ids = [1]) {
  let loss!: Loss;
  const settings = { ...cluster.settings(1, ids), storage: storageOn(disk) };
  const accept = (shown: Loss) => {
    loss = shown;
    return accepts;
  };
  await cluster.run(recoverCluster(settings, accept));
  return loss;
}

async function valueAfterStart(cluster: NodeCluster, disk: MemoryDisk): Promise<number> {
  cluster.putBack(1, disk);
  const node = await cluster.start(1);
  await cluster.run(node.ready);
  return cluster.run(node.read(({ value }) => value));
}

test.each<[string, boolean, (disk: MemoryDisk) => unknown]>([
  ['a damaged entry before the snapshot', true, flipEarly],
  ['a damaged segment header', true, disk => flip(disk, filesOf(disk, '.log')[0]!, 20)],
  ['a damaged identity', true, disk => flip(disk, 'identity', 40)],
  ['a missing identity', true, disk => remove(disk, 'identity')],
  ['a damaged snapshot', true, disk => flip(disk, filesOf(disk, '.snap')[0]!, -6)],
  ['a missing snapshot', true, disk => remove(disk, ...filesOf(disk, '.snap'))],
  ['a damaged entry after the snapshot', false, flipLate],
  ['a missing log', false, disk => remove(disk, ...filesOf(disk, '.log'))],
  ['no log and no identity', false, disk => remove(disk, 'identity', ...filesOf(disk, '.log'))],
  ['a data-loss marker', false, disk => writeDataLossMarker(disk, 'the disk lost writes.')],
])('the only node is salvaged from %s', async (_, isComplete, damage) => {
  const { cluster, token } = await ended('kill', [1]);
  const disk = cluster.backup(1);
  await damage(disk);
  const before = contentOf(disk);
  const segments = filesOf(disk, '.log').length;
  expect((await recover(cluster, disk, false)).salvage).toMatchObject({ isComplete });
  expect(contentOf(disk)).toEqual(before);
  const { last } = await recover(cluster, disk);
  expect(disk.files().filter(file => file.startsWith('log/salvaged-1/'))).toHaveLength(segments);
  // The lock was requested in the entry after the last write, and its token is that entry's index.
  const lost = Math.max(0, token - 1 - last.index);
  expect(await valueAfterStart(cluster, disk)).toBe(WRITES - lost);
  if (isComplete) expect(lost).toBe(0);
  expect((await cluster.run(cluster.node(1).lock('a'))).token).toBeGreaterThan(token);
  await cluster.close();
});

test('a salvage that a power loss interrupts at any write can be repeated', async () => {
  const { cluster } = await stopped(1);
  const damaged = cluster.backup(1);
  flipEarly(damaged);
  for (let crashAt = 1, isDone = false; !isDone; crashAt++) {
    let writes = 0;
    const disk = damaged.clone({
      fault: ({ kind }) =>
        /^(rename|remove|sync|syncDir|writeAndSync)$/.test(kind) && ++writes === crashAt
          ? { kind: 'halt', applied: true }
          : null,
    });
    const settings = { ...cluster.settings(1, [1]), storage: storageOn(disk) };
    void recoverCluster(settings, () => true).then(() => (isDone = true));
    await cluster.clock.until(() => isDone || disk.halted);
    disk.crash();
    const again = disk.clone();
    const isMoved = again.files().some(file => file.startsWith('log/salvaged-1/'));
    if (!isMoved || again.files().includes('condemned')) await recover(cluster, again);
    expect(await valueAfterStart(cluster, again)).toBe(WRITES);
    await cluster.close();
  }
});

test('damaged data is refused while the others run, and salvaged once they are gone', async () => {
  const all = [1, 2, 3];
  const { cluster } = await stopped(...all);
  const disk = cluster.backup(1);
  flipEarly(disk);
  for (const id of [2, 3]) await cluster.start(id, { with: all });
  await cluster.leader();
  await expect(recover(cluster, disk, true, all)).rejects.toThrow('the quorum is not lost');
  await cluster.stop(3);
  await expect(recover(cluster, disk, true, all)).rejects.toThrow('Stop them first');
  await cluster.stop(2);
  cluster.wipe(2, 3);
  await recover(cluster, disk, true, all);
  expect(await valueAfterStart(cluster, disk)).toBe(WRITES);
  for (const id of [2, 3]) {
    const node = await cluster.start(id, { with: all });
    await cluster.run(node.ready);
    expect(await cluster.run(node.read(({ value }) => value))).toBe(WRITES);
  }
  await cluster.close();
});

/** Nodes 2 and 3 join the stopped node 1 and keep running. Returns its disk, whose snapshot is older than that. */
async function grow(cluster: NodeCluster): Promise<MemoryDisk> {
  const options = { snapshotCount: 1000 };
  await cluster.start(1, { options });
  for (const id of [2, 3]) {
    const node = await cluster.start(id, { join: true, options });
    await cluster.run(cluster.node(1).members.add(id, { address: cluster.address(id) }));
    await cluster.run(node.ready);
  }
  await cluster.clock.advance(500);
  await cluster.stop(1);
  await cluster.leader();
  return cluster.backup(1);
}

test('members that lost entries have added are found through `peers`', async () => {
  const { cluster } = await stopped(1);
  const disk = await grow(cluster);
  await remove(disk, ...filesOf(disk, '.log'));
  await expect(recover(cluster, disk, true, [1, 2, 3])).rejects.toThrow('the quorum is not lost');
  await cluster.stop(3);
  await expect(recover(cluster, disk, true, [1, 2])).rejects.toMatchObject({
    code: 'MEMBERSHIP_INVALID',
  });
  await cluster.stop(2);
  const loss = await recover(cluster, disk, true, [1, 2, 3]);
  expect(loss.others.map(({ id }) => id)).toEqual([2, 3]);
});

test('members that lost entries have added are found in the entries after the damage', async () => {
  const { cluster } = await stopped(1);
  const log = filesOf(cluster.disk(1), '.log')[0]!;
  const end = cluster.disk(1).peek(log)!.length;
  const disk = await grow(cluster);
  disk.poke(log, end - 8 * BATCH_BYTES, new Uint8Array(8 * BATCH_BYTES));
  await expect(recover(cluster, disk)).rejects.toThrow('the quorum is not lost');
  await cluster.close();
});

test('a member that became a voter after its newest snapshot is salvaged without its log', async () => {
  const { cluster } = await stopped(1);
  await grow(cluster);
  await cluster.close();
  const disk = cluster.disk(3);
  await remove(disk, ...filesOf(disk, '.log'));
  expect(await cluster.run(recoverCluster(cluster.settings(3, [1, 2, 3]), () => true))).toBe(true);
  for (const _ of ['first start', 'restart']) {
    const node = await cluster.start(3, { join: true });
    await cluster.run(node.ready);
    expect(await cluster.run(node.propose(1))).toBeGreaterThan(1);
    await cluster.close();
  }
});

test('without a snapshot and the start of the log, nothing is salvaged or changed', async () => {
  const { cluster } = await stopped(1);
  const disk = cluster.backup(1);
  flip(disk, filesOf(disk, '.snap')[0]!, -6);
  disk.poke(filesOf(disk, '.log')[0]!, 0, new Uint8Array(8 * BATCH_BYTES));
  const before = contentOf(disk);
  await expect(recover(cluster, disk)).rejects.toThrow('restore a backup');
  expect(contentOf(disk)).toEqual(before);
});
