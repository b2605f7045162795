// A log holds configurations that do not count: those from before a replica was added, and those that a new leader
// overwrites.

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Message } from '../../../src/core/engine/raft/messages.ts';
import type { TransportKind } from '../../../src/core/replica/kinds.ts';
import { memoryTransport } from '../../../src/core/replica/system-transport.ts';
import { NodeCluster } from '../../support/node-cluster.ts';
import { stormClock } from '../../support/storm-seeds.ts';

const ALL = [1, 2, 3];
const WHOLE_LOG = { snapshotCount: 1000, trailingEntries: 1000 };

let cluster: NodeCluster;
beforeEach(() => {
  cluster = new NodeCluster({ clock: stormClock() });
});
afterEach(() => cluster.close());

/** Links that bring no entry after `last`: a long log arrives in parts. */
function linksUpTo(last: number): TransportKind {
  const shorten = (m: Message): Message =>
    m.kind === 'append' ? { ...m, entries: m.entries.filter(({ index }) => index <= last) } : m;
  return {
    create(request) {
      const links = memoryTransport(cluster.network).create(request);
      const start = links.start.bind(links);
      links.start = events =>
        start({ ...events, receive: all => events.receive(all.map(shorten)) });
      return links;
    },
  };
}

describe('the wiped founder of a cluster that began alone, with a part of the log,', () => {
  beforeEach(async () => {
    await cluster.start(1, { options: WHOLE_LOG });
    for (const id of [2, 3]) {
      await cluster.start(id, { join: true, options: WHOLE_LOG });
      await cluster.run(cluster.node(1).members.add(id, { address: cluster.address(id) }));
    }
    await cluster.run(cluster.node(1).propose(7));
    await cluster.stop(1);
    cluster.wipe(1);
    await cluster.start(1, { rejoin: true, options: { transport: linksUpTo(2) } });
    await cluster.clock.until(() => cluster.node(1).report().raft.commitIndex === 2);
  });

  test('does not elect itself when it is cut off', async () => {
    cluster.network.isolate(1);
    await cluster.clock.advance(1000);
    await expect(cluster.run(cluster.node(1).propose(1))).rejects.toThrow(/NO_LEADER/);
  });

  test('does not elect itself when it is restarted', async () => {
    await cluster.stop(1);
    await cluster.start(1, { rejoin: true });
    await cluster.clock.advance(2000);
    expect(await cluster.run(cluster.node(1).propose(1))).toBe(8);
  });

  test('is not ready', async () => {
    await expect(cluster.run(cluster.node(1).ready, 100)).rejects.toThrow(/not met within/);
    expect(cluster.node(1).report().isComing).toBe(true);
  });
});

describe('a leader whose removal was overwritten by the next leader', () => {
  beforeEach(async () => {
    await cluster.found(...ALL);
    await cluster.run(cluster.node(1).propose(7));
    cluster.network.isolate(1);
    await expect(cluster.run(cluster.node(1).members.remove(1))).rejects.toThrow();
    cluster.network.healAll();
    await cluster.clock.advance(1000);
  });

  test('reports itself as a member', () => {
    expect(cluster.node(1).report().isComing).toBe(false);
  });

  test('takes a wiped member back when it leads again', async () => {
    await cluster.run((await cluster.leader()).transferLeadership(1));
    await cluster.stop(3);
    cluster.wipe(3);
    await cluster.start(3, { rejoin: true });
    await cluster.run(cluster.node(3).ready);
    expect(await cluster.run(cluster.node(3).propose(1))).toBe(8);
  });
});

test('a removed leader that is started again says what it waits for', async () => {
  await cluster.found(...ALL);
  await cluster.run(cluster.node(1).members.remove(1));
  await cluster.stop(1);
  await cluster.start(1);
  await cluster.clock.advance(1000);
  expect(cluster.node(1).report().waitsFor).toMatch(/node 1 is not in it/);
  await cluster.run(cluster.node(2).members.add(1, { address: cluster.address(1) }));
  expect(cluster.node(1).report().waitsFor).toBe(null);
});

test.each([
  { proposals: 50, changes: true },
  { proposals: 1, changes: true },
  { proposals: 50, changes: false },
])('a leader that was cut off and its successor both end when removed: %o', async cutOff => {
  await cluster.found(1, 2, 3, 4);
  const old = cluster.node(1);
  await cluster.run(old.propose(1));
  await cluster.clock.advance(300);
  cluster.network.isolate(1);
  for (let i = 0; i < cutOff.proposals; i++) old.propose(1).catch(() => {});
  await cluster.clock.advance(2);
  if (cutOff.changes) old.members.remove(4).catch(() => {});
  await cluster.clock.advance(1000);
  const next = await cluster.leader();
  await cluster.run(next.members.remove(1));
  cluster.network.healAll();
  await cluster.clock.advance(2000);
  await cluster.run(next.members.remove(next.id));
  await cluster.clock.advance(1000);
  for (const node of [old, next]) {
    expect(node.report()).toMatchObject({ state: 'failed', waitsFor: null });
    await expect(node.propose(1)).rejects.toThrow('REMOVED');
  }
});
