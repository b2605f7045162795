// Whole nodes in virtual time whose disks are set back so far that two histories come about.

import { describe, expect, test } from 'vitest';
import type { MemoryDisk } from '../../../src/core/engine/storage/memory/disk.ts';
import { recoverCluster } from '../../../src/library/entry/recover-cluster.ts';
import { NodeCluster } from '../../support/node-cluster.ts';

const ALL = [1, 2, 3];

/** Each leadership writes so many commands, and all nodes restart between two. */
type Day = readonly number[];

class Story extends NodeCluster {
  /** The disk of node 1 as it was yesterday. */
  beforeFork!: MemoryDisk;

  /** Yesterday all counted to 3. Today 1 and 3 add hundreds; then 3 is set back, and goes on with 2. */
  static async fork(today: Day, after: Day): Promise<Story> {
    const story = new Story();
    await story.live(ALL, [3], 1);
    await story.close();
    const yesterday = story.backup(3);
    story.beforeFork = story.backup(1);
    await story.live([1, 3], today, 100);
    await story.close();
    story.putBack(3, yesterday);
    await story.live([2, 3], after, 1);
    return story;
  }

  async live(ids: number[], day: Day, step: number): Promise<void> {
    for (const commands of day) {
      await this.close();
      for (const id of ids) await this.start(id, { with: ALL });
      const leader = await this.leader();
      for (let i = 0; i < commands; i++) await this.run(leader.propose(step));
      await this.clock.advance(60);
    }
  }

  /** Without a hand-over, which would begin another term. */
  override async close(): Promise<void> {
    await this.run(Promise.all([...this.nodes.values()].map(node => node.driver.stop())));
    this.nodes.clear();
  }

  /** The message with which a node ends that is started now. */
  async returnOf(id: number): Promise<string> {
    const node = await this.start(id);
    const read = node.read(({ value }) => value).catch(() => 'refused');
    const message = await this.run(node.closed.then(String, String));
    expect(await read).toBe('refused');
    return message;
  }

  /** The code with which a start with automatic repair fails, or else whether the node reports its old files. */
  async repairOf(id: number): Promise<string> {
    try {
      await this.run((await this.start(id, { with: ALL, options: { autoRepair: true } })).ready);
    } catch (error) {
      return (error as { code: string }).code;
    }
    await this.clock.until(() => this.node(id).health().isReady);
    const { problems } = this.node(id).health();
    const isReported = problems.some(({ name }) => name === 'SET_ASIDE_UNVERIFIED');
    await this.stop(id);
    return isReported ? 'reported' : 'repaired';
  }

  valueAt(id: number): Promise<number> {
    return this.run(this.node(id).read(({ value }) => value));
  }
}

/** The file and offset of each segment header and batch. These batches fit into one block each. */
function batchesOf(disk: MemoryDisk): [string, number][] {
  const segments = disk.files().filter(path => path.startsWith('log/'));
  return segments.sort().flatMap(path => {
    const bytes = disk.peek(path)!;
    const offsets = Array.from({ length: bytes.length / 4096 }, (_, block) => block * 4096);
    const isUsed = (offset: number) => bytes.subarray(offset, offset + 16).some(Boolean);
    return offsets.filter(isUsed).map((offset): [string, number] => [path, offset]);
  });
}

describe('a member that returns with writes which the others have forgotten', () => {
  test.each<[string, Day, Day]>([
    ['the same term, and a longer log', [4], [1]],
    ['the same term, and a shorter log', [1], [4]],
    ['its own log compacted past the fork', [30], [1]],
    ["the leader's log compacted past the fork", [1], [30, 1]],
    ['both logs compacted', [30], [30]],
    ['a higher term', [1, 1, 1], [2]],
    ['a lower term', [4], [0, 0, 1]],
  ])('stops, and all say so: %s', async (_, today, after) => {
    const story = await Story.fork(today, after);
    const leader = await story.leader();
    const message = await story.returnOf(1);
    expect(message).toMatch(/HISTORY_DIVERGED: .* entry 6 is of term 3 \(leadership \w+\) here/);
    expect(message).toMatch(/missing acknowledged writes.*`rejoin: true`.*recoverCluster\(\)/);
    expect(story.node(1).health()).toMatchObject({ isLive: false, isReady: false });
    expect(leader.isLeader).toBe(true);
    for (const id of [2, 3]) {
      const alarms = [expect.stringContaining('node 1 has stopped: from entry 6 on')];
      expect(story.node(id).health()).toEqual({
        isLive: true,
        isReady: true,
        problem: null,
        alarms,
      });
      expect(story.log.filter(line => line.startsWith(`${id} error HISTORY_`))).toHaveLength(1);
      expect(await story.valueAt(id)).toBe(after.reduce((a, b) => a + b, 3));
    }
  });

  test('is not started again, and comes back empty with the history of the others', async () => {
    const story = await Story.fork([4], [1]);
    await story.returnOf(1);
    await expect(story.start(1)).rejects.toThrow(/HISTORY_DIVERGED: .* entry 6/);
    story.wipe(1);
    await story.run((await story.start(1, { rejoin: true })).ready);
    expect(await story.valueAt(1)).toBe(4);
    for (const id of ALL) expect(story.node(id).health().alarms).toBe(undefined);
  });

  test('is reported until it runs again on data that fits the history of the others', async () => {
    const story = await Story.fork([4], [1]);
    const reporting = () => [2, 3].filter(id => story.node(id).health().alarms !== undefined);
    await story.returnOf(1);
    await expect(story.start(1)).rejects.toThrow('HISTORY_DIVERGED');
    await story.clock.advance(10_000);
    expect(reporting()).toEqual([2, 3]);
    story.putBack(1, story.beforeFork);
    await story.run((await story.start(1)).ready);
    await story.clock.advance(10_000);
    expect(await story.valueAt(1)).toBe(4);
    expect(reporting()).toEqual([]);
  });

  test.each<[string, Day, Day]>([
    ['a lower term', [4], [0, 0, 1]],
    ['a shorter log', [1], [4, 1]],
    ['a compacted log', [1], [30, 1]],
  ])('stops after it has followed the leader on another disk: %s', async (_, today, after) => {
    const story = await Story.fork(today, after);
    const forked = story.backup(1);
    story.putBack(1, story.beforeFork);
    await story.run((await story.start(1)).ready);
    await story.valueAt(1);
    await story.clock.advance(500);
    await story.run(story.node(1).driver.stop());
    story.putBack(1, forked);
    expect(await story.returnOf(1)).toMatch(/HISTORY_DIVERGED: .* entry 6 /);
  });

  test('stops as diverged, not as removed, if the others have removed it meanwhile', async () => {
    const story = await Story.fork([4], [1]);
    await story.run((await story.leader()).members.remove(1));
    expect(await story.returnOf(1)).toMatch(/HISTORY_DIVERGED: .* removed, .* from 6 on/);
    expect(story.backup(1).files()).toContain('diverged');
  });

  test('stops as diverged if an empty node has taken its place meanwhile', async () => {
    const story = await Story.fork([4], [1]);
    const forked = story.backup(1);
    story.wipe(1);
    await story.run((await story.start(1, { with: ALL, options: { rejoin: true } })).ready);
    await story.run(story.node(1).driver.stop());
    story.putBack(1, forked);
    expect(await story.returnOf(1)).toMatch(/HISTORY_DIVERGED: .* from 6 on/);
  });

  test('stops as removed on its disk from before the fork', async () => {
    const story = await Story.fork([4], [1]);
    await story.run((await story.leader()).members.remove(1));
    story.putBack(1, story.beforeFork);
    expect(await story.returnOf(1)).toMatch(/REMOVED: /);
  });

  test('is not repaired automatically when its data is damaged too', async () => {
    const story = await Story.fork([4], [1]);
    await story.returnOf(1);
    const disk = story.backup(1);
    await (await disk.open('identity', 'never')).write(20, new Uint8Array(8));
    story.putBack(1, disk);
    await expect(story.start(1, { options: { autoRepair: true } })).rejects.toThrow(
      /HISTORY_DIVERGED: .* entry 6 .* also damaged/,
    );
    expect(story.backup(1).files()).toContain('diverged');
  });

  test('is not repaired automatically if the damage is found before the divergence', async () => {
    const story = await Story.fork([4], [1]);
    const disk = story.backup(1);
    await (await disk.open('identity', 'never')).write(20, new Uint8Array(8));
    story.putBack(1, disk);
    await expect(story.start(1, { with: ALL, options: { autoRepair: true } })).rejects.toThrow(
      /HISTORY_DIVERGED: .* from 6 on.* also damaged/,
    );
    expect(story.backup(1).files()).toContain('diverged');
    expect(story.backup(1).files().join()).not.toContain('damaged-');
  });

  test.each<[string, Day, Day]>([
    ['the same term, and a longer log', [9], [1]],
    ['the same term, and a shorter log', [4], [9]],
    ['a higher term', [2, 2, 2], [2]],
    ['a lower term', [4], [0, 0, 9]],
  ])('is not repaired automatically, whichever batch is damaged: %s', async (_, today, after) => {
    const story = await Story.fork(today, after);
    const forked = story.backup(1);
    const batches = batchesOf(forked);
    expect(batches.length).toBeGreaterThan(8);
    const outcomes = [];
    // Damage in the last batch looks like a write that a crash interrupted.
    for (const [path, offset] of batches.slice(0, -1)) {
      story.putBack(1, forked);
      story.disk(1).poke(path, offset + 9, new Uint8Array([0xa5, 0x5a]));
      outcomes.push(await story.repairOf(1));
    }
    expect(outcomes).toEqual(outcomes.map(() => 'HISTORY_DIVERGED'));
  });

  test('is not repaired automatically if only a snapshot file is left', async () => {
    const story = await Story.fork([30], [1]);
    const disk = story.disk(1);
    for (const path of disk.files()) if (path.startsWith('log/')) await disk.remove(path);
    expect(await story.repairOf(1)).toBe('HISTORY_DIVERGED');
  });

  test('is repaired on its disk from before the fork, whichever batch is damaged', async () => {
    const story = await Story.fork([4], [1, 1]);
    const outcomes = [];
    for (const [path, offset] of batchesOf(story.beforeFork).slice(0, -1)) {
      story.putBack(1, story.beforeFork);
      story.disk(1).poke(path, offset + 9, new Uint8Array([0xa5, 0x5a]));
      outcomes.push(await story.repairOf(1));
    }
    // Those are the segment's header, and the batches with the leader's mark and with the last entry.
    expect(outcomes.filter(one => one !== 'repaired')).toEqual(Array(3).fill('reported'));
  });

  test('reports its old files if the damage hides the fork, until that is acknowledged', async () => {
    const story = await Story.fork([1], [4]);
    const forked = story.backup(1);
    const outcomes = [];
    for (const [path, offset] of batchesOf(forked).slice(0, -1)) {
      story.putBack(1, forked);
      story.disk(1).poke(path, offset + 9, new Uint8Array([0xa5, 0x5a]));
      outcomes.push(await story.repairOf(1));
      if (outcomes.at(-1) !== 'HISTORY_DIVERGED') break;
    }
    expect(outcomes.at(-1)).toBe('reported');
    await story.run((await story.start(1)).ready);
    await story.clock.advance(10_000);
    expect(story.node(1).health()).toMatchObject({
      verdict: 'healthy',
      problems: [{ detail: expect.stringContaining('damaged-1/UNVERIFIED') }],
    });
    await story.disk(1).remove('damaged-1/UNVERIFIED');
    await story.clock.advance(5000);
    expect(story.node(1).health().problems).toEqual([]);
  });

  test('stays stopped, and says why, if the file with the reason is empty', async () => {
    const story = await Story.fork([4], [1]);
    await story.returnOf(1);
    const disk = story.backup(1);
    await (await disk.open('diverged', 'never')).truncate(0);
    story.putBack(1, disk);
    await expect(story.start(1)).rejects.toThrow(
      /HISTORY_DIVERGED: .*diverged shows that .* To keep the leader's history/,
    );
  });

  test('keeps its data, from which the cluster can go on instead', async () => {
    const story = await Story.fork([4], [1]);
    await story.returnOf(1);
    const recover = () => story.run(recoverCluster(story.settings(1, ALL), () => true));
    await expect(recover()).rejects.toThrow('Stop them first');
    await story.close();
    await recover();
    story.wipe(2, 3);
    for (const id of ALL) await story.run((await story.start(id)).ready);
    for (const id of ALL) expect(await story.valueAt(id)).toBe(403);
  });
});

test('a member that is restarted while it copies the log of a recovered cluster goes on', async () => {
  const story = new Story();
  // More than a leader sends at once.
  const command = { encode: () => new Uint8Array(600_000).fill(49), decode: () => 1 };
  const start = { with: [1, 2], options: { codecs: { command }, snapshotCount: 1000 } };
  for (const id of [1, 2]) await story.start(id, start);
  for (let i = 0; i < 32; i++) await story.run((await story.leader()).propose(1));
  await story.close();
  await story.run(recoverCluster(story.settings(1, [1, 2]), () => true));
  story.wipe(2);
  for (const id of [1, 2]) await story.start(id, start);
  await story.clock.until(() => story.node(2).report().raft.last.index > 0);
  await story.run(story.node(2).driver.stop());
  const node = await story.start(2, start);
  expect(node.report().raft.last.index).toBeLessThan(34);
  await story.run(node.ready);
  expect(await story.valueAt(2)).toBe(32);
});

test('a disk that is set back while the others have all it lost raises no alarm', async () => {
  const story = new Story();
  await story.live(ALL, [3], 1);
  await story.close();
  const yesterday = story.backup(3);
  await story.live(ALL, [20, 2], 1);
  await story.close();
  story.putBack(3, yesterday);
  await story.live(ALL, [1], 1);
  for (const id of ALL) expect(await story.valueAt(id)).toBe(26);
  expect(story.log.filter(line => line.includes(' error '))).toEqual([]);
});

test('a snapshot of the other history is refused, although its index and term fit the log', async () => {
  const story = await Story.fork([9], [9]);
  await story.close();
  const other = story.backup(1);
  const own = story.backup(2);
  const snapshotOf = (disk: MemoryDisk) => disk.files().find(path => path.endsWith('.snap'))!;
  expect(snapshotOf(other)).toBe(snapshotOf(own));
  const file = await own.open(snapshotOf(own), 'never');
  await file.truncate(0);
  await file.write(0, other.peek(snapshotOf(other))!);
  story.putBack(2, own);
  await expect(story.start(2)).rejects.toThrow(/STORAGE_MISMATCH: .* different histories/);
});

test("a node refuses another member's disk", async () => {
  const story = new Story();
  await story.live(ALL, [1], 1);
  await story.close();
  story.putBack(2, story.backup(1));
  await expect(story.start(2)).rejects.toThrow(/STORAGE_MISMATCH: .* belongs to node 1/);
});
