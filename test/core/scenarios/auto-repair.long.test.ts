// Automatic repair of library nodes with a damaged log, in virtual time.

import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const REPAIRING = { options: { autoRepair: true } };

let cluster: NodeCluster;
beforeEach(() => {
  cluster = new NodeCluster({ clock: stormClock() });
});
afterEach(() => cluster.close());

async function bootstrap(...ids: number[]): Promise<void> {
  await cluster.found(...ids);
  for (let i = 0; i < 30; i++) await cluster.run((await cluster.leader()).propose(1));
}

/** Stops the nodes, and changes a byte in the header of each log segment. */
async function damage(...ids: number[]): Promise<void> {
  await cluster.stop(...ids);
  for (const disk of ids.map(id => cluster.disk(id))) {
    for (const path of disk.files().filter(path => path.startsWith('log/'))) {
      disk.poke(path, 20, Uint8Array.of(disk.peek(path)![20]! ^ 1));
    }
  }
}

function contentOf(id: number, prefix = ''): Record<string, string> {
  const disk = cluster.disk(id);
  const paths = disk.files().filter(path => path.startsWith(prefix));
  return Object.fromEntries(
    paths.map(path => [
      path.slice(prefix.length),
      Buffer.from(disk.peek(path)!).toString('base64'),
    ]),
  );
}

async function expectVoterWithAllWrites(id: number): Promise<void> {
  const node = cluster.node(id);
  await cluster.run(node.ready);
  await cluster.clock.until(
    () => node.report().raft.config.voters.includes(id) && !node.report().isComing,
  );
  expect(await cluster.run(node.read(counter => counter.value))).toBe(30);
}

test('every node in turn is damaged and repaired, and keeps its old files', async () => {
  await bootstrap(1, 2, 3);
  for (const [id, folder] of [
    [1, 1],
    [2, 1],
    [3, 1],
    [1, 2],
  ] as const) {
    await damage(id);
    const log = contentOf(id, 'log/');
    await expect(cluster.start(id)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    await cluster.start(id, REPAIRING);
    await expectVoterWithAllWrites(id);
    expect(contentOf(id, `damaged-${folder}/log/`)).toEqual(log);
  }
});

test('a node that repairs itself names the damage, and does not advise a repair or a recovery', async () => {
  await bootstrap(1, 2, 3);
  await damage(1);
  const lines: string[] = [];
  const log = (line: string) => void lines.push(line);
  const logger = { debug: log, info: log, warn: log, error: log };
  await cluster.start(1, { options: { autoRepair: true, logger } });
  const line = lines.find(line => line.includes('asks its cluster to replace it'));
  expect(line).toMatch(/STORAGE_CORRUPT: .*\.log/);
  expect(line).not.toMatch(/with automatic repair|kontiki recover/);
});

test('a node whose settings list no peer is found by the others, and bootstraps nothing', async () => {
  await bootstrap(1, 2, 3);
  await damage(1);
  await cluster.start(1, { ...REPAIRING, with: [1] });
  await expectVoterWithAllWrites(1);
});

test.each([
  ['the only node', [1], [1], [], 'no other member with intact data answers'],
  ['one of two', [1, 2], [1], [], 'have no leader'],
  ['two of three', [1, 2, 3], [1, 2], [], 'have no leader'],
  ['one of four, while another is down', [1, 2, 3, 4], [1], [2], 'have no leader'],
])('damage in %s changes no file', async (_, ids, damaged, down, reason) => {
  await bootstrap(...ids);
  await cluster.stop(...down);
  await damage(...damaged);
  const before = contentOf(1);
  await expect(cluster.start(1, REPAIRING)).rejects.toMatchObject({
    code: 'STORAGE_CORRUPT',
    message: expect.stringContaining(reason),
  });
  expect(contentOf(1)).toEqual(before);
});

test('a leader that has not yet noticed the loss of its quorum does not replace the node', async () => {
  // The leader of two voters could commit a plain removal alone.
  const slow = { options: { electionMs: 20_000, heartbeatMs: 1000 } };
  for (const id of [1, 2]) await cluster.start(id, { ...slow, with: [1, 2] });
  const leader = await cluster.leader();
  await cluster.run(leader.propose(1));
  const other = 3 - leader.id;
  await damage(other);
  const starting = cluster.start(other, { options: { ...slow.options, autoRepair: true } });
  await expect(starting).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  expect(leader.report().raft.config.voters).toEqual([1, 2]);
});

test('the repair succeeds at the next start once the missing member runs', async () => {
  await bootstrap(1, 2, 3);
  await cluster.stop(2);
  await damage(1);
  await expect(cluster.start(1, REPAIRING)).rejects.toThrow(
    /start them, and then this node.*Automatic repair has changed nothing/,
  );
  await cluster.start(2);
  await cluster.start(1, REPAIRING);
  await expectVoterWithAllWrites(1);
});

test('a node that was removed while it was down does not return', async () => {
  await bootstrap(1, 2, 3);
  await damage(3);
  await cluster.change({ kind: 'remove', node: 3 });
  await expect(cluster.start(3, REPAIRING)).rejects.toThrow('does not list this node');
});

test('a repaired node that has fetched nothing yet blocks the bootstrap of emptied peers', async () => {
  await bootstrap(1, 2, 3);
  await damage(3);
  await cluster.start(3, REPAIRING);
  await cluster.stop(3, 1, 2);
  cluster.wipe(1, 2);
  for (const id of [1, 2, 3]) await cluster.start(id);
  await cluster.clock.advance(10_000);
  expect([1, 2, 3].map(id => cluster.node(id).leader)).toEqual([0, 0, 0]);
});
