import { setImmediate as settle } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { ElectionChores } from './election-chores.ts';

function setUp() {
  const queue = [2, 1, 3].map(node => ({ node, token: 10 * node, endsAt: 0 }));
  const gone = new Set<number>();
  const released: number[] = [];
  const applicationPort = {
    queue: () => queue,
    isGone: (id: number) => gone.has(id),
    release: async (_: string, { token }: { token: number }) => void released.push(token),
  };
  const node = {
    id: 1,
    isLeader: true,
    applicationPort,
    transferLeadership: vi.fn(async () => {}),
  };
  return { queue, gone, released, node, chores: new ElectionChores(node as never) };
}

test('it releases the requests of lost nodes, the waiters first, and each one at a time', async () => {
  const { gone, released, chores } = setUp();
  chores.run();
  gone.add(2).add(3);
  chores.run();
  chores.run();
  expect(released).toEqual([30, 20]);
  await settle();
  chores.run();
  expect(released).toEqual([30, 20, 30, 20]);
});

test("it releases what this node's earlier process and epochs have left", () => {
  const { queue, released, chores } = setUp();
  chores.begin();
  queue.push({ node: 1, token: 40, endsAt: 0 }, { node: 1, token: 50, endsAt: 0 });
  chores.ended(40);
  chores.ended(60);
  queue.push({ node: 1, token: 60, endsAt: 0 });
  chores.run();
  expect(released).toEqual([40, 10]);
});

test('rule local-leader: a leader hands over only to another holder that it has seen renew its request', () => {
  const { queue, node, chores } = setUp();
  const transfersAfter = (change: () => unknown) => {
    node.transferLeadership.mockClear();
    change();
    chores.run();
    return node.transferLeadership.mock.calls.flat();
  };
  const renew = () => queue[0]!.endsAt++;
  expect([renew, () => {}, renew].map(transfersAfter)).toEqual([[], [], [2]]);
  expect(
    [() => queue[0]!.token++, () => (node.isLeader = false), renew].flatMap(transfersAfter),
  ).toEqual([]);
  node.isLeader = true;
  expect(
    [renew, () => queue.shift(), renew, () => queue.splice(0)].flatMap(transfersAfter),
  ).toEqual([]);
});
